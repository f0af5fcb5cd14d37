// The leaves of a mesh, a page at a time. They are in no directory, so the store does not have them.

import { useState } from 'react';
import { withParameters } from '../core/api';
import { dateAndClock } from '../core/format';
import { useFetched } from '../live/fetched';
import { Empty } from '../ui/Empty';
import { Table, type Column } from '../ui/Table';
import { mergePages, type AttachedPage, type KnownPage, type Leaf } from './leafPages';

const EVERY_MS = 5000; // Each page asks every parent.

const COLUMNS: Column<Leaf>[] = [
  { key: 'name', name: 'Name', sort: (leaf) => leaf.name, cell: (leaf) => leaf.name },
  { key: 'host', name: 'Host', sort: (leaf) => leaf.host, cell: (leaf) => leaf.host },
  { key: 'state', name: 'State', sort: (leaf) => leaf.state, cell: (leaf) => leaf.state },
  { key: 'parent', name: 'Parent', minor: true, sort: (leaf) => leaf.parent, cell: (leaf) => leaf.parent || '–' },
  { key: 'seen', name: 'Last seen', sort: (leaf) => leaf.seenMs, cell: (leaf) => dateAndClock(leaf.seenMs) },
];

// Without `action` the mesh is open, and only the attached leaves are known.
export function Leaves({ node, action }: { node: string; action?: Column<Leaf> }): React.JSX.Element | null {
  const [cursors, setCursors] = useState<string[]>([]);
  const after = cursors.at(-1);
  const knownPath = action ? withParameters('/api/members', { node, only: 'leaves', after }) : null;
  const known = useFetched<KnownPage>(knownPath, EVERY_MS);
  const attached = useFetched<AttachedPage>(withParameters('/api/leaves', { node, after }), EVERY_MS);
  const error = attached.error ?? known.error;
  if (error) return action ? <Empty>{`The leaves are not known: ${error}`}</Empty> : null;
  if (!attached.data || known.loading) return null;
  const { rows, next } = mergePages(known.data, attached.data, Date.now());
  if (rows.length === 0 && !after && attached.data.is_complete) return null;
  const isTurning = known.isOfPathBefore || attached.isOfPathBefore;
  return (
    <>
      <h2>Leaves</h2>
      {!attached.data.is_complete && <p role="status">Not all parents have answered, so leaves may be missing.</p>}
      {(after ?? next) && (
        <div className="actions">
          <button type="button" disabled={!after} onClick={() => setCursors(cursors.slice(0, -1))}>
            Previous
          </button>
          <button type="button" disabled={!next || isTurning} onClick={() => next && setCursors([...cursors, next])}>
            Next
          </button>
          <p className="why">Page {cursors.length + 1}, in the order of ids</p>
        </div>
      )}
      <Table
        label="Leaves"
        columns={action ? [...COLUMNS, action] : COLUMNS}
        rows={isTurning ? [] : rows}
        keyOf={(leaf) => leaf.id}
      />
    </>
  );
}
