// A table whose rows are drawn only where they are seen, sorted by a column that the query names.

import { useVirtualizer } from '@tanstack/react-virtual';
import { useRef } from 'react';
import { useQueryChange } from '../core/route';

export interface Column<Row> {
  key: string;
  name: string;
  number?: boolean;
  wrap?: boolean;
  minor?: boolean; // Left out on a narrow screen.
  sort?: (row: Row) => string | number;
  cell: (row: Row) => React.ReactNode;
}

export interface TableProps<Row> {
  label: string;
  columns: Column<Row>[];
  rows: Row[];
  keyOf: (row: Row) => string;
  query?: URLSearchParams; // Holds `sort`, a column's key, with a minus for downwards.
  first?: string; // How it is sorted unless the query says otherwise.
  tall?: boolean;
}

// By the column that `order` names, downwards if it begins with a minus. Rows that are equal there keep their order.
export function sortedRows<Row>(rows: Row[], columns: Column<Row>[], order: string): Row[] {
  const valueOf = columns.find(({ key }) => key === order.replace(/^-/, ''))?.sort;
  if (!valueOf) return rows;
  const sign = order.startsWith('-') ? -1 : 1;
  return rows
    .map((row) => ({ row, value: valueOf(row) }))
    .sort((a, b) => (a.value < b.value ? -sign : a.value > b.value ? sign : 0))
    .map(({ row }) => row);
}

function classOf({ number, wrap, minor }: Pick<Column<never>, 'number' | 'wrap' | 'minor'>): string {
  return `${number ? 'number' : wrap ? 'wrap' : ''}${minor ? ' minor' : ''}`;
}

// The keys j and k, and the arrows within a row, go to the first link of the next row and of the one before.
function goToRow(event: React.KeyboardEvent<HTMLElement>): void {
  const row = (event.target as HTMLElement).closest('tbody tr');
  const down = event.key === 'j' || (row && event.key === 'ArrowDown');
  const up = event.key === 'k' || (row && event.key === 'ArrowUp');
  if ((!down && !up) || event.ctrlKey || event.metaKey || event.altKey) return;
  const next = !row
    ? event.currentTarget.querySelector('tbody tr[data-index]')
    : down
      ? row.nextElementSibling
      : row.previousElementSibling;
  next?.querySelector<HTMLElement>('a, button')?.focus();
  event.preventDefault();
}

const ROW_PX = 30;

export function Table<Row>({
  label,
  columns,
  rows,
  keyOf,
  query,
  first = '',
  tall,
}: TableProps<Row>): React.JSX.Element {
  const scroller = useRef<HTMLDivElement>(null);
  const change = useQueryChange();
  const order = query?.get('sort') ?? first;
  const shown = sortedRows(rows, columns, order);
  const virtual = useVirtualizer({
    count: shown.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => ROW_PX,
    overscan: 12,
  });
  const items = virtual.getVirtualItems();
  const above = items[0]?.start ?? 0;
  const below = virtual.getTotalSize() - (items[items.length - 1]?.end ?? 0);
  return (
    <div
      className={`grid${tall ? ' grid-tall' : ''}`}
      ref={scroller}
      onKeyDown={goToRow}
      tabIndex={0}
      role="region"
      aria-label={`Table of ${label.toLowerCase()}`}
    >
      <table aria-rowcount={shown.length + 1}>
        <thead>
          <tr>
            {columns.map((column) => {
              const { key, name, sort } = column;
              const sorted = order === key ? 'ascending' : order === `-${key}` ? 'descending' : 'none';
              return (
                <th
                  key={key}
                  scope="col"
                  className={classOf({ ...column, wrap: false })}
                  aria-sort={query && sort ? sorted : undefined}
                >
                  {query && sort ? (
                    <button
                      type="button"
                      onClick={() =>
                        change({
                          sort: sorted === 'ascending' || (sorted === 'none' && column.number) ? `-${key}` : key,
                        })
                      }
                    >
                      {name}
                      {sorted === 'none' ? '' : sorted === 'descending' ? ' ↓' : ' ↑'}
                    </button>
                  ) : (
                    name
                  )}
                </th>
              );
            })}
          </tr>
        </thead>
        <tbody>
          {above > 0 && (
            <tr aria-hidden="true">
              <td colSpan={columns.length} style={{ height: above, padding: 0 }} />
            </tr>
          )}
          {items.map((item) => {
            const row = shown[item.index];
            if (row === undefined) return null;
            return (
              <tr key={keyOf(row)} ref={virtual.measureElement} data-index={item.index} aria-rowindex={item.index + 2}>
                {columns.map((column) => (
                  <td key={column.key} className={classOf(column)}>
                    {column.cell(row)}
                  </td>
                ))}
              </tr>
            );
          })}
          {below > 0 && (
            <tr aria-hidden="true">
              <td colSpan={columns.length} style={{ height: below, padding: 0 }} />
            </tr>
          )}
        </tbody>
      </table>
    </div>
  );
}
