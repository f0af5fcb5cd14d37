// The services that nodes offer, with their rules, their open connections, and the connections that they have refused.

import { useQueries } from '@tanstack/react-query';
import { getJson, withParameters } from '../core/api';
import { byName, bytes, duration, plural } from '../core/format';
import { href } from '../core/route';
import { useWorld } from '../live/hooks';
import type { HeldNode, WorldStore } from '../live/store';
import { Empty } from '../ui/Empty';
import { Link } from '../ui/Link';
import { Badge, PathName } from '../ui/marks';
import { PlainTable } from '../ui/PlainTable';
import { isPresent, labelOf, listIn } from './hostFacts';

const EVERY_MS = 5000;
const NODES_ASKED = 12; // Two requests each; the console has room for 32.
const ROWS_SHOWN = 100;

interface Rule {
  service: string;
  backend: string;
  allow_names: string[];
}
interface Connection {
  number: number;
  direction: string;
  name: string;
  peer?: string;
  peer_id?: string;
  path?: string;
  age_ms: number;
  bytes_sent: number;
  bytes_received: number;
  outcome?: string;
  reason?: string;
}
export type Served = Connection & { node: HeldNode; service: string };

function useAnswers(nodes: HeldNode[], what: string): unknown[] {
  const queries = nodes.map(({ id }) => {
    const path = withParameters('/api/forwarding', { node: id, what });
    return { queryKey: [path], gcTime: 0, refetchInterval: EVERY_MS, queryFn: () => getJson<unknown>(path) };
  });
  return useQueries({ queries }).map((query) => (query.error ? undefined : query.data));
}

// The connections that services have now, and the last refused one of each caller and cause.
export function useServed(): {
  offering: HeldNode[];
  asked: HeldNode[];
  known: HeldNode[];
  open: Served[];
  refused: Served[];
} {
  const store = useWorld();
  const offering = [...store.nodes.values()]
    .filter((node) => node.services.length > 0)
    .sort((a, b) => byName(a.name, b.name));
  const asked = offering.filter((node) => node.profile).slice(0, NODES_ASKED);
  const connections = useAnswers(asked, 'connections');
  const served = (member: string): Served[] =>
    asked.flatMap((node, i) =>
      listIn<Connection>(connections[i], member)
        .filter((row) => row.direction === 'in')
        .map((row) => ({ ...row, node, service: String(row.name).split('/').pop() ?? '' })),
    );
  const failures = served('failures').filter((row) => row.outcome !== 'reset');
  const last = new Map(failures.map((row) => [`${row.node.id} ${row.service} ${row.peer} ${row.outcome}`, row]));
  const known = asked.filter((_, i) => connections[i] !== undefined);
  return { offering, asked, known, open: served('connections'), refused: [...last.values()] };
}

export function callerOf(store: WorldStore, row: Served): string {
  return labelOf(store.nodes.get(String(row.peer_id)) ?? { host: '', name: String(row.peer) });
}

export function Offered(): React.JSX.Element {
  const store = useWorld();
  const { offering, asked, known, open, refused } = useServed();
  const rules = useAnswers(asked, 'rules');
  const offers = offering.flatMap((node) =>
    node.services.map((service) => {
      const rule = listIn<Rule>(rules[asked.indexOf(node)], 'exposed').find((each) => each.service === service);
      const isKnown = known.includes(node);
      return {
        node,
        service,
        rule,
        open: isKnown ? open.filter((row) => row.node === node && row.service === service).length : '–',
      };
    }),
  );
  if (offers.length === 0)
    return <Empty>No node offers a service. Offer one with `grapevine expose ssh 22 --allow laptop`.</Empty>;
  const common = [
    { name: 'Service', cell: (row: Served) => row.service },
    { name: 'Host', cell: (row: Served) => labelOf(row.node) },
    { name: 'Caller', cell: (row: Served) => callerOf(store, row) },
  ];
  const keyOf = (row: Served): string => `${row.node.id} ${row.number}`;
  const age = { name: 'Age', number: true, cell: (row: Served) => duration(Number(row.age_ms)) };
  return (
    <>
      <PlainTable
        label="Table of services"
        rows={offers.slice(0, ROWS_SHOWN)}
        keyOf={({ node, service }) => `${node.id} ${service}`}
        columns={[
          { name: 'Service', cell: ({ service }) => service },
          { name: 'Host', cell: ({ node }) => <Link to={href('nodes', node.id)}>{labelOf(node)}</Link> },
          {
            name: 'State',
            cell: ({ node, service }) => (
              <OfferState node={node} isDown={store.alerts.has(`backend_down:${node.id} ${service}`)} />
            ),
          },
          { name: 'Backend', mono: true, cell: ({ rule }) => String(rule?.backend ?? '–') },
          {
            name: 'Allowed',
            wrap: true,
            cell: ({ rule }) => (rule ? [rule.allow_names].flat().join(', ') || 'nobody' : '–'),
          },
          { name: 'Open', number: true, cell: (offer) => offer.open },
        ]}
      />
      {offering.length > asked.length && (
        <p className="note">
          Rules and connections are known of {asked.length} of {plural(offering.length, 'node')} with services.
        </p>
      )}
      {refused.length > 0 && (
        <>
          <h2>
            Refused connections <small>{refused.length}</small>
          </h2>
          <PlainTable
            label="Table of refused connections"
            rows={refused.slice(0, ROWS_SHOWN)}
            keyOf={keyOf}
            columns={[
              ...common,
              { ...age, name: 'Last, ago' },
              { name: 'Reason', wrap: true, cell: (row) => String(row.reason) },
            ]}
          />
        </>
      )}
      {open.length > 0 && (
        <>
          <h2>
            Open connections <small>{open.length}</small>
          </h2>
          <PlainTable
            label="Table of open connections"
            rows={open.slice(0, ROWS_SHOWN)}
            keyOf={keyOf}
            columns={[
              ...common,
              { name: 'Path', cell: (row) => <PathName path={String(row.path ?? '–')} /> },
              { name: 'Sent', number: true, cell: (row) => bytes(Number(row.bytes_sent)) },
              { name: 'Received', number: true, cell: (row) => bytes(Number(row.bytes_received)) },
              age,
            ]}
          />
        </>
      )}
    </>
  );
}

function OfferState({ node, isDown }: { node: HeldNode; isDown: boolean }): React.JSX.Element {
  if (!isPresent(node))
    return (
      <Badge tone="quiet" sign="○">
        its host is away
      </Badge>
    );
  return isDown ? (
    <Badge tone="bad" sign="✕">
      its backend refuses
    </Badge>
  ) : (
    <Badge tone="ok" sign="●">
      offered
    </Badge>
  );
}
