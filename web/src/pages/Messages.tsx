// Deliveries as they end: a sample, since a console that showed all would be the busiest node.

import { useEffect, useState } from 'react';
import type { MessageSample } from '../core/contract';
import { bytes, clockMs, microseconds } from '../core/format';
import { href, useQueryChange } from '../core/route';
import { useWorld } from '../live/hooks';
import { messageKey, useMessages } from '../live/messages';
import { isBetween } from '../topology/links';
import { Choice, TextFilter } from '../ui/fields';
import { Empty, Problem } from '../ui/Empty';
import { Link } from '../ui/Link';
import { OutcomeBadge, PathName } from '../ui/marks';
import { Table, type Column } from '../ui/Table';

export function Messages({ query }: { query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  const change = useQueryChange();
  const { messages: live, error } = useMessages();
  const paused = query.get('paused') === '1';
  const [one, other] = (query.get('between') ?? '').split(',');
  const [frozen, setFrozen] = useState<MessageSample[] | null>(null);
  useEffect(() => setFrozen(paused && live.length > 0 ? live : null), [paused, live.length > 0]);
  const text = (query.get('q') ?? '').toLowerCase();
  const outcome = query.get('outcome') ?? '';
  const all = paused && frozen ? frozen : live;
  const rows = all.filter(
    (m) =>
      (!one || !other || isBetween(store, m, one, other)) &&
      (outcome === '' || (outcome === 'failed' ? m.outcome !== 'acknowledged' : m.outcome === outcome)) &&
      `${store.nameOf(m.from)} ${store.nameOf(m.to)} ${m.name} ${m.path ?? ''}`.toLowerCase().includes(text),
  );
  const columns: Column<MessageSample>[] = [
    {
      key: 'when',
      name: 'When',
      sort: (m) => m.unix_ms,
      cell: (m) =>
        m.trace_id === '' ? (
          clockMs(m.unix_ms)
        ) : (
          <Link to={href('traces', m.trace_id)} title="Its trace">
            {clockMs(m.unix_ms)}
          </Link>
        ),
    },
    {
      key: 'from',
      minor: true,
      name: 'From',
      sort: (m) => m.from,
      cell: (m) => <Link to={href('nodes', m.from)}>{store.nameOf(m.from)}</Link>,
    },
    { key: 'name', name: 'Addressed to', sort: (m) => m.name, cell: (m) => m.name },
    {
      key: 'to',
      minor: true,
      name: 'Sent to',
      sort: (m) => m.to,
      cell: (m) => (m.to === '' ? 'nobody' : <Link to={href('nodes', m.to)}>{store.nameOf(m.to)}</Link>),
    },
    {
      key: 'outcome',
      name: 'Outcome',
      sort: (m) => m.outcome,
      cell: (m) => <OutcomeBadge outcome={m.outcome} />,
    },
    {
      key: 'latency',
      minor: true,
      name: 'Took',
      number: true,
      sort: (m) => m.latency_us,
      cell: (m) => microseconds(m.latency_us),
    },
    {
      key: 'bytes',
      minor: true,
      name: 'Size',
      number: true,
      sort: (m) => m.bytes ?? -1,
      cell: (m) => (m.bytes === null ? '–' : bytes(m.bytes)),
    },
    {
      key: 'path',
      minor: true,
      name: 'Path',
      sort: (m) => m.path ?? '',
      cell: (m) => <PathName path={m.path ?? '–'} />,
    },
  ];
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          Messages <small>a sample</small>
        </h1>
        <div className="filters">
          <TextFilter query={query} name="q" label="Find" placeholder="node, name, path" />
          <Choice
            query={query}
            name="outcome"
            label="Outcome"
            options={[
              ['failed', 'not acknowledged'],
              'acknowledged',
              'deadline',
              ['in_doubt', 'in doubt'],
              'unreachable',
              ['peer_busy', 'peer busy'],
            ]}
          />
          <button type="button" aria-pressed={paused} onClick={() => change({ paused: paused ? null : '1' }, 'push')}>
            {paused ? 'Go on' : 'Pause'}
          </button>
        </div>
      </div>
      {one && other && (
        <p className="banner then">
          Only between <b>{store.nameOf(one)}</b> and <b>{store.nameOf(other)}</b>.{' '}
          <Link to={href('messages')}>Show all</Link>
        </p>
      )}
      {error && <Problem error={error} />}
      {rows.length === 0 ? (
        <Empty>
          {all.length === 0
            ? 'No delivery was seen. Send something: `grapevine send mesh1.broker hello`, or `grapevine debug bench mesh1.broker`.'
            : 'No message fits these filters.'}
        </Empty>
      ) : (
        <Table label="Messages" columns={columns} rows={rows} keyOf={messageKey} query={query} first="-when" tall />
      )}
    </section>
  );
}
