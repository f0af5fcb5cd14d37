// Event streams as one node sees them: topics, who holds their logs, how far each reader is behind, and a live tail.

import { useEffect, useState } from 'react';
import { withParameters } from '../core/api';
import { bytes, clockMs, count, perSecond, shortId } from '../core/format';
import { href } from '../core/route';
import { useFetched } from '../live/fetched';
import { useWorld } from '../live/hooks';
import { Choice, TextFilter } from '../ui/fields';
import { Empty } from '../ui/Empty';
import { Link } from '../ui/Link';
import { Table, type Column } from '../ui/Table';

const EVERY_MS = 2000;
const TAIL_EVERY_MS = 1000;
const TAIL_MAX = 200;

interface Topic {
  topic: string;
  publishers: number;
  events: number;
  bytes: number;
  events_per_minute: number;
}
interface Log {
  tenant: string;
  publisher: string;
  name: string;
  holders: {
    name: string;
    role: string;
    first: number;
    end: number;
    events: number;
    bytes: number;
    is_partial: boolean;
    missing: number;
    under_copied: number;
    uncopied: number;
    uncopied_age_s: number;
  }[];
  readers: { name: string; role: string; holder: string; lag: number }[];
}
interface Survey {
  topics: Topic[];
  logs: Log[];
  unanswered: { holder: string; why: string }[];
}
interface TailEvent {
  topic: string;
  publisher: string;
  epoch: string;
  offset: number;
  unix_ms: number;
  bytes: number;
  payload: string;
}
interface Group {
  name: string;
  pattern: string;
  keeper: string;
  members: string[];
  lag: number;
  unreachable: number;
  unacknowledged: number;
  dead_letters: number;
}
type Holder = Log['holders'][number] & { log: Log };
type Reader = Log['readers'][number] & { log: Log };

function numbers<Row>(key: string, name: string, of: (row: Row) => number, text = count): Column<Row> {
  return { key, name, number: true, sort: of, cell: (row) => text(of(row)) };
}

function texts<Row>(key: string, name: string, of: (row: Row) => string, minor = false): Column<Row> {
  return { key, name, minor, sort: of, cell: of };
}

function riskOf(row: Holder): string {
  const parts = [
    row.is_partial && 'keeps only some topics',
    row.missing > 0 && `lacks ${count(row.missing)}`,
    row.under_copied > row.uncopied && `${count(row.under_copied)} with too few copies`,
    row.uncopied > 0 && `${count(row.uncopied)} on no keeper, the oldest for ${count(row.uncopied_age_s)} s`,
  ];
  return parts.filter(Boolean).join('; ') || '-';
}

const HOLDERS: Column<Holder>[] = [
  texts('tenant', 'Tenant', (row) => row.log.tenant),
  texts('publisher', 'Publisher', (row) => row.log.name),
  texts('holder', 'Held by', (row) => (row.role === 'keeper' ? `keeper ${row.name}` : 'itself')),
  numbers('first', 'First', (row) => row.first, String),
  numbers('end', 'End', (row) => row.end, String),
  numbers('events', 'Events', (row) => row.events, String),
  numbers('bytes', 'Size', (row) => row.bytes, bytes),
  texts('risk', 'At risk', riskOf),
];
const READERS: Column<Reader>[] = [
  texts('reader', 'Reader', (row) => row.name),
  texts('role', 'As', (row) => row.role, true),
  texts('tenant', 'Tenant', (row) => row.log.tenant),
  texts('publisher', 'Publisher', (row) => row.log.name, true),
  texts('holder', 'From', (row) => row.holder, true),
  numbers('lag', 'Lag', (row) => row.lag),
];
const GROUPS: Column<Group>[] = [
  texts('group', 'Group', (row) => row.name),
  texts('pattern', 'Pattern', (row) => row.pattern),
  {
    ...numbers<Group>('lag', 'Lag', (row) => row.lag),
    cell: (row) => (row.unreachable > 0 ? `at least ${count(row.lag)}` : count(row.lag)),
  },
  numbers('work', 'In work', (row) => row.unacknowledged),
  numbers('dead', 'Dead letters', (row) => row.dead_letters),
  texts('keeper', 'Keeper', (row) => row.keeper, true),
  { ...texts<Group>('members', 'Members', (row) => row.members.join(', ') || '-', true), wrap: true },
];

function keyOf(event: TailEvent): string {
  return `${event.topic} ${event.publisher} ${event.epoch} ${event.offset}`;
}

export function Topics({ query }: { query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  // The console's own seat first, and then gateways, which may read other meshes.
  const answering = [...store.nodes.values()]
    .filter((node) => node.profile && node.type !== 'console')
    .sort(
      (a, b) =>
        Number(b.id === store.seat) - Number(a.id === store.seat) ||
        Number(b.type === 'gateway') - Number(a.type === 'gateway') ||
        a.name.localeCompare(b.name),
    );
  const node = answering.find(({ name }) => name === query.get('node')) ?? answering[0];
  const tail = query.get('tail');
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">Topics {node && <small>as {node.name} sees them</small>}</h1>
        <div className="filters">
          <Choice query={query} name="node" label="Node" all="any" options={answering.map(({ name }) => name)} />
          <TextFilter query={query} name="tail" label="Tail" placeholder="acme/**" />
        </div>
      </div>
      {!node && store.loaded && <Empty>No node answers. On a member, type `grapevine topics`.</Empty>}
      {node && tail && <Tail key={`${node.id} ${tail}`} node={node.id} pattern={tail} />}
      {node && <Tables key={node.id} node={node.id} query={query} />}
      {node && <Groups key={`groups ${node.id}`} node={node.id} />}
    </section>
  );
}

function Groups({ node }: { node: string }): React.JSX.Element | null {
  const { data, error } = useFetched<{ groups: Group[] }>(withParameters('/api/groups', { node }), EVERY_MS);
  if (error) return <Empty>{`The consumer groups are not known: ${error}`}</Empty>;
  if (!data || data.groups.length === 0) return null;
  const place = (row: Group): string => `${row.pattern} ${row.name} ${row.keeper}`;
  return (
    <>
      <h2>Consumer groups</h2>
      <Table label="Consumer groups" columns={GROUPS} rows={data.groups} keyOf={place} />
    </>
  );
}

function Tables({ node, query }: { node: string; query: URLSearchParams }): React.JSX.Element {
  const { data, error } = useFetched<Survey>(withParameters('/api/topics', { node }), EVERY_MS);
  if (error) return <p className="banner">{error}</p>;
  if (!data) return <p role="status">Asking the holders…</p>;
  const tailOf = (topic: string): string => href('topics', '', { node: query.get('node'), tail: topic });
  const topics: Column<Topic>[] = [
    { key: 'topic', name: 'Topic', sort: (t) => t.topic, cell: (t) => <Link to={tailOf(t.topic)}>{t.topic}</Link> },
    numbers('rate', 'Rate', (t) => t.events_per_minute / 60, perSecond),
    numbers('events', 'Events', (t) => t.events),
    numbers('bytes', 'Size', (t) => t.bytes, bytes),
    { ...numbers<Topic>('publishers', 'Publishers', (t) => t.publishers), minor: true },
  ];
  const holders = data.logs.flatMap((log) => log.holders.map((row) => ({ ...row, log })));
  const readers = data.logs.flatMap((log) => log.readers.map((row) => ({ ...row, log })));
  const place = (row: Holder | Reader): string => `${row.log.tenant} ${row.log.publisher} ${row.name} ${row.role}`;
  return (
    <>
      {data.unanswered.map(({ holder, why }) => (
        <p key={holder + why} className="banner">
          There may be more. {holder && `${holder}: `}
          {why}.
        </p>
      ))}
      {holders.length === 0 ? (
        <Empty>No events are held. Publish one with `grapevine pub acme/orders hello`.</Empty>
      ) : (
        <>
          <h2>Rates and sizes</h2>
          <Table
            label="Topics"
            columns={topics}
            rows={data.topics}
            keyOf={(t) => t.topic}
            query={query}
            first="topic"
          />
          <h2>Logs</h2>
          <Table label="Logs" columns={HOLDERS} rows={holders} keyOf={place} />
          <h2>Readers</h2>
          {readers.length === 0 ? (
            <Empty>Nobody reads at present. Readers of an idle log close their links.</Empty>
          ) : (
            <Table label="Readers" columns={READERS} rows={readers} keyOf={(row) => `${place(row)} ${row.holder}`} />
          )}
        </>
      )}
    </>
  );
}

// Each answer has events of the last seconds, so answers overlap. Of a fast topic they have only some.
function Tail({ node, pattern }: { node: string; pattern: string }): React.JSX.Element {
  const store = useWorld();
  const url = withParameters('/api/topics', { node, tail: pattern });
  const { data, error } = useFetched<{ events: TailEvent[]; has_more: boolean }>(url, TAIL_EVERY_MS);
  const [events, setEvents] = useState<TailEvent[]>([]);
  useEffect(() => {
    setEvents((before) =>
      [...new Map([...before, ...(data?.events ?? [])].map((event) => [keyOf(event), event])).values()]
        .sort((a, b) => b.unix_ms - a.unix_ms || b.offset - a.offset)
        .slice(0, TAIL_MAX),
    );
  }, [data]);
  const columns: Column<TailEvent>[] = [
    { key: 'time', name: 'Time', cell: (e) => clockMs(e.unix_ms) },
    { key: 'topic', name: 'Topic', minor: true, cell: (e) => e.topic },
    {
      key: 'publisher',
      name: 'Publisher',
      minor: true,
      cell: (e) => store.nodes.get(e.publisher)?.name ?? shortId(e.publisher),
    },
    { key: 'offset', name: 'Offset', minor: true, number: true, cell: (e) => e.offset },
    { key: 'payload', name: 'Payload', wrap: true, cell: (e) => <span className="mono">{e.payload}</span> },
  ];
  return (
    <>
      <h2>
        Tail of {pattern} {data?.has_more && <small>a sample; `grapevine sub` shows all</small>}
      </h2>
      {error && <p className="banner">{error}</p>}
      {events.length === 0 ? (
        <Empty>No event yet.</Empty>
      ) : (
        <Table label="Tail" tall columns={columns} rows={events} keyOf={keyOf} />
      )}
    </>
  );
}
