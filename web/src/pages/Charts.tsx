// Any metric over time, by node, type or mesh.

import { useMemo, useState } from 'react';
import type { Metric, MetricSummary } from '../core/contract';
import { withParameters } from '../core/api';
import { age, clock, count } from '../core/format';
import { href, navigate, useQueryChange } from '../core/route';
import { useFetched } from '../live/fetched';
import { useSeconds, useWorld } from '../live/hooks';
import { Chart, Swatch } from '../ui/Chart';
import { Choice, TextFilter } from '../ui/fields';
import { Empty, Problem } from '../ui/Empty';
import { Link } from '../ui/Link';
import { Scroll } from '../ui/Scroll';
import { Table, type Column } from '../ui/Table';
import { chartOf, LIMIT_OF, readable, scaled, type By } from './chartData';

const EVERY_MS = 10_000;
const EMPTY_EVERY_MS = 1000; // Until the first values have come.
const NONE =
  'No metric has come. Nodes of `grapevine up` send theirs here every 10 s; others with `OTEL_EXPORTER_OTLP_ENDPOINT`.';

export function Charts({ query }: { query: URLSearchParams }): React.JSX.Element {
  const name = query.get('metric') ?? '';
  const list = useFetched<{ metrics: MetricSummary[] }>('/api/metrics', (data) =>
    data?.metrics.length ? EVERY_MS : EMPTY_EVERY_MS,
  );
  return name === '' ? (
    <List list={list.data?.metrics} error={list.error} query={query} />
  ) : (
    <One name={name} all={list.data?.metrics ?? []} query={query} />
  );
}

function List({
  list,
  error,
  query,
}: {
  list: MetricSummary[] | undefined;
  error: string | null;
  query: URLSearchParams;
}): React.JSX.Element {
  const now = useSeconds() + useWorld().clockAheadMs;
  const text = (query.get('q') ?? '').toLowerCase();
  const rows = (list ?? []).filter((metric) => `${metric.name} ${metric.description}`.toLowerCase().includes(text));
  const columns: Column<MetricSummary>[] = [
    {
      key: 'name',
      name: 'Metric',
      sort: (m) => m.name,
      cell: (m) => <Link to={href('charts', '', { metric: m.name })}>{m.name}</Link>,
    },
    { key: 'description', minor: true, name: 'What it is', wrap: true, cell: (m) => m.description },
    { key: 'unit', minor: true, name: 'Unit', sort: (m) => m.unit, cell: (m) => m.unit },
    {
      key: 'kind',
      minor: true,
      name: 'Kind',
      sort: (m) => m.kind,
      cell: (m) => (m.monotonic ? 'grows; shown a second' : m.kind),
    },
    { key: 'series', minor: true, name: 'Series', number: true, sort: (m) => m.series, cell: (m) => count(m.series) },
    {
      key: 'last',
      name: 'Last came',
      number: true,
      sort: (m) => m.last_unix_us,
      cell: (m) => `${age(now - m.last_unix_us / 1000)} ago`,
    },
  ];
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          Metrics <small>{rows.length}</small>
        </h1>
        <div className="filters">
          <TextFilter query={query} name="q" label="Find" placeholder="name, words" />
        </div>
      </div>
      {error && <Problem error={error} />}
      {list && rows.length === 0 ? (
        <Empty>{list.length === 0 ? NONE : 'No metric fits.'}</Empty>
      ) : (
        <Table
          label="Metrics"
          columns={columns}
          rows={rows}
          keyOf={(metric) => metric.name}
          query={query}
          first="name"
          tall
        />
      )}
    </section>
  );
}

function valueText(value: number | null): string {
  return value === null ? 'unknown' : count(value);
}

function One({ name, all, query }: { name: string; all: MetricSummary[]; query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  const since = Number(query.get('since') || 600);
  const by = (query.get('by') || 'type') as By;
  const type = query.get('type') ?? '';
  const metric = useFetched<Metric>(
    withParameters(`/api/metrics/${encodeURIComponent(name)}`, {
      since_s: since,
      mesh: query.get('mesh'),
      node: query.get('node'),
      service: type,
    }),
    (data) => (data?.series.length ? EVERY_MS : EMPTY_EVERY_MS),
  );
  const limitName = LIMIT_OF[name];
  const limit = useFetched<Metric>(
    limitName === undefined
      ? null
      : withParameters(`/api/metrics/${encodeURIComponent(limitName)}`, {
          since_s: since,
          mesh: query.get('mesh'),
          node: query.get('node'),
          service: type,
        }),
    EVERY_MS,
  );
  const { unit: word, factor } = readable(metric.data?.unit ?? '');
  const step = Math.max(10, since / 120);
  const { experiments } = store;
  const data = useMemo(() => {
    // The axis has at least a minute, and every fault of the time that was asked for, also one before the first value.
    const now = Date.now() + store.clockAheadMs;
    const asked = now - since * 1000;
    const from = Math.max(asked, Math.min(now - 60_000, experiments.between(asked, Infinity)[0]?.at ?? now));
    return metric.data ? scaled(chartOf(metric.data, by, step, { type, fromS: from / 1000 }), factor) : null;
  }, [metric.data, by, since, type, factor, experiments.revision]);
  const limits = useMemo(() => {
    const lines =
      limitName !== undefined && limit.data
        ? scaled(chartOf(limit.data, by, step, { type, most: Infinity }), factor).lines
        : [];
    return new Map(lines.flatMap((line) => (line.last === null || line.last <= 0 ? [] : [[line.name, line.last]])));
  }, [limit.data, limitName, by, step, type, factor]);
  const hide = query.get('hide') ?? '';
  const hidden = useMemo(() => new Set(hide.split(',').filter((each) => each !== '')), [hide]);
  const change = useQueryChange();
  const toggle = (line: string): void => {
    const next = new Set(hidden);
    if (!next.delete(line)) next.add(line);
    change({ hide: [...next].join(',') });
  };
  const [cursor, setCursor] = useState<number | null>(null);
  const second = cursor === null ? undefined : data?.seconds[cursor];
  const unit = metric.data ? `${word}${metric.data.monotonic ? '/s' : ''}` : '';
  const how = metric.data?.monotonic ? 'added up' : 'mean';
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          {name} <small>{unit}</small>
        </h1>
        <div className="filters">
          <label className="field">
            <span>Metric</span>
            <select
              value={name}
              onChange={(event) =>
                navigate(href('charts', '', { ...Object.fromEntries(query), metric: event.target.value }))
              }
            >
              {[...new Set([name, ...all.map((each) => each.name)])].sort().map((each) => (
                <option key={each}>{each}</option>
              ))}
            </select>
          </label>
          <Choice
            query={query}
            name="by"
            label="A line each"
            all={null}
            options={[
              ['', 'type'],
              ['mesh', 'mesh'],
              ['node', 'node'],
              ['all', 'only one'],
            ]}
          />
          <Choice query={query} name="mesh" label="Mesh" options={[...store.meshes.keys()].sort()} />
          <Choice
            query={query}
            name="type"
            label="Type"
            options={[...new Set([...store.nodes.values()].map((node) => node.type))].sort()}
          />
          <TextFilter query={query} name="node" label="Node" placeholder="name or id" />
          <Choice
            query={query}
            name="since"
            label="Since"
            all={null}
            options={[
              ['', '10 minutes'],
              ['60', 'a minute'],
              ['3600', 'an hour'],
              ['21600', '6 hours'],
              ['86400', 'a day'],
            ]}
          />
        </div>
      </div>
      {metric.data && (
        <p>
          {metric.data.description} <Link to={href('charts')}>All metrics</Link>
        </p>
      )}
      {metric.error && <Problem error={metric.error} />}
      {data && data.lines.length === 0 && <Empty>{NONE}</Empty>}
      {data && data.lines.length > 0 && (
        <>
          <div className="chart">
            <Chart data={data} limits={limits} hidden={hidden} unit={unit} label={name} onCursor={setCursor} />
          </div>
          <Scroll label="Table of lines">
            <table className="plain">
              <thead>
                <tr>
                  <th scope="col">Line</th>
                  <th scope="col" className="number">
                    {second === undefined ? 'Now' : `At ${clock(second * 1000)}`}
                    {unit === '' ? '' : `, ${unit}`}
                  </th>
                  {limits.size > 0 && (
                    <th scope="col" className="number">
                      Budget
                    </th>
                  )}
                  <th scope="col" className="number">
                    Series in it ({how})
                  </th>
                </tr>
              </thead>
              <tbody>
                {data.lines.map((line, i) => (
                  <tr key={line.name}>
                    <td>
                      <button
                        type="button"
                        className="line-toggle"
                        aria-pressed={!hidden.has(line.name)}
                        title="Show or hide this line"
                        onClick={() => toggle(line.name)}
                      >
                        <Swatch i={i} />
                        {line.name || '(not named)'}
                      </button>
                    </td>
                    <td className="number">{valueText(cursor === null ? line.last : (line.values[cursor] ?? null))}</td>
                    {limits.size > 0 && <td className="number">{valueText(limits.get(line.name) ?? null)}</td>}
                    <td className="number">{line.members}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          </Scroll>
          {data.more > 0 && (
            <p>
              <small>And {data.more} more; narrow it by the filters, or group it.</small>
            </p>
          )}
        </>
      )}
    </section>
  );
}
