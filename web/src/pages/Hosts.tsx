// The first page: each host by its name, whether it is there, how it is reached, what it offers, and what is wrong.

import type { AlertRow } from '../core/contract';
import { age, byName, plural } from '../core/format';
import { href } from '../core/route';
import { useSeconds, useWorld } from '../live/hooks';
import type { HeldNode } from '../live/store';
import { Empty } from '../ui/Empty';
import { Choice, TextFilter } from '../ui/fields';
import { Link } from '../ui/Link';
import { Badge, SeverityBadge, StateBadge } from '../ui/marks';
import { PlainTable } from '../ui/PlainTable';
import { withCode } from '../ui/Shell';
import { worstFirst } from './alertRules';
import { adviceFor, hasNoUdp, isPresent, labelOf, pathOf, withHosts } from './hostFacts';
import { callerOf, useServed, type Served } from './Offered';

const HOSTS_SHOWN = 200;
const ALERTS_OF_HOST = 4;
const REFUSAL_SHOWN_MS = 15 * 60_000;

export function Hosts({ query }: { query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  const now = useSeconds() + store.clockAheadMs;
  const alerts = new Map<string | null, AlertRow[]>();
  for (const alert of [...store.alerts.values()].sort(worstFirst))
    alerts.set(alert.node, [...(alerts.get(alert.node) ?? []), alert]);
  const refusals = useServed().refused.filter((row) => row.outcome === 'not_allowed' && row.age_ms < REFUSAL_SHOWN_MS);
  const [text, mesh] = [query.get('q') ?? '', query.get('mesh')];
  const hosts = [...store.nodes.values()]
    .filter((node) => (!mesh || node.mesh === mesh) && `${node.host} ${node.name} ${node.services}`.includes(text))
    .sort(
      (a, b) =>
        Number(alerts.has(b.id)) - Number(alerts.has(a.id)) ||
        byName(`${a.mesh} ${labelOf(a)}`, `${b.mesh} ${labelOf(b)}`),
    );
  return (
    <section className="page hosts" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          Hosts{' '}
          <small>
            {hosts.filter(isPresent).length} of {hosts.length} present
          </small>
        </h1>
        <div className="filters">
          <TextFilter query={query} name="q" label="Filter" placeholder="name or service" />
          <Choice query={query} name="mesh" label="Mesh" options={[...store.meshes.keys()].sort(byName)} />
        </div>
      </div>
      {(alerts.get(null) ?? []).slice(0, ALERTS_OF_HOST).map((alert) => (
        <p key={alert.id} className="banner">
          <SeverityBadge severity={alert.severity} /> {alert.text}
        </p>
      ))}
      {hosts.length === 0 ? (
        store.loaded && (
          <Empty>
            {store.nodes.size > 0
              ? 'No host matches.'
              : 'No host is known. Run the console on a host that has typed `grapevine init` or `grapevine join`.'}
          </Empty>
        )
      ) : (
        <PlainTable
          label="Table of hosts"
          rows={hosts.slice(0, HOSTS_SHOWN)}
          keyOf={(node) => node.id}
          columns={[
            { name: 'Host', cell: (node) => <Name node={node} /> },
            { name: 'State', cell: (node) => <State node={node} now={now} /> },
            { name: 'Path', cell: pathOf },
            { name: 'Version', cell: (node) => node.version || '–' },
            { name: 'Offers and keeps', cell: (node) => <Offers node={node} /> },
            {
              name: 'What is wrong',
              wrap: true,
              cell: (node) => (
                <Troubles
                  node={node}
                  alerts={alerts.get(node.id) ?? []}
                  refusals={refusals.filter((row) => row.node.id === node.id)}
                />
              ),
            },
          ]}
        />
      )}
      {hosts.length > HOSTS_SHOWN && (
        <p className="note">
          These are {HOSTS_SHOWN} of {plural(hosts.length, 'host')}, those with alerts first.{' '}
          <Link to={href('nodes')}>All nodes</Link>
        </p>
      )}
    </section>
  );
}

function Name({ node }: { node: HeldNode }): React.JSX.Element {
  return (
    <>
      <Link to={href('nodes', node.id)}>{labelOf(node)}</Link>
      {node.host && <small>{node.name}</small>}
    </>
  );
}

function State({ node, now }: { node: HeldNode; now: number }): React.JSX.Element {
  if (node.state === 'member' && node.trouble === 'member')
    return (
      <Badge tone="ok" sign="●">
        present
      </Badge>
    );
  if (node.state !== 'away' && node.state !== 'dead') return <StateBadge node={node} />;
  return (
    <>
      {node.trouble === 'dead' ? (
        <Badge tone="bad" sign="✕">
          away
        </Badge>
      ) : (
        <Badge tone="quiet" sign="○">
          away
        </Badge>
      )}
      <small>last seen {age(now - node.since_unix_ms)} ago</small>
    </>
  );
}

function Offers({ node }: { node: HeldNode }): React.JSX.Element {
  const keeps = node.profile?.keeps ?? [];
  if (node.services.length + keeps.length === 0) return <>–</>;
  return (
    <>
      {node.services.map((service) => (
        <div key={service}>
          <Link to={href('services')}>{service}</Link>
        </div>
      ))}
      {keeps.length > 0 && (
        <div>
          <Link to={href('topics', '', { node: node.name })}>keeps {keeps.join(', ')}</Link>
        </div>
      )}
    </>
  );
}

function Troubles({
  node,
  alerts,
  refusals,
}: {
  node: HeldNode;
  alerts: AlertRow[];
  refusals: Served[];
}): React.JSX.Element {
  const store = useWorld();
  const label = node.host ? `${node.host} (${node.name})` : node.name;
  const own = (text: string): string =>
    withHosts(text.startsWith(`${label}: `) ? text.slice(label.length + 2) : text, store.nodes.values());
  const isUnknown = isPresent(node) && !node.health_known;
  if (alerts.length + refusals.length === 0 && !isUnknown && !hasNoUdp(node))
    return <>{isPresent(node) ? 'nothing' : '–'}</>;
  return (
    <ul>
      {alerts.slice(0, ALERTS_OF_HOST).map((alert) => (
        <li key={alert.id}>
          <SeverityBadge severity={alert.severity} /> {own(alert.text)}
          {adviceFor(alert.kind) && <small>{withCode(adviceFor(alert.kind) ?? '')}</small>}
        </li>
      ))}
      {alerts.length > ALERTS_OF_HOST && (
        <li>
          <Link to={href('alerts')}>and {alerts.length - ALERTS_OF_HOST} more</Link>
        </li>
      )}
      {refusals.slice(0, ALERTS_OF_HOST).map((row) => (
        <li key={row.number}>
          <SeverityBadge severity="info" /> it refused {callerOf(store, row)} {age(Number(row.age_ms))} ago, because no
          rule of {row.service} allows that caller
          <small>{withCode('If it should, add it with `grapevine expose SERVICE --allow NAME`.')}</small>
        </li>
      ))}
      {isUnknown && (
        <li>
          <SeverityBadge severity="unknown" /> {own(node.why_silent ?? 'it has not answered yet')}
        </li>
      )}
      {hasNoUdp(node) && (
        <li>
          <SeverityBadge severity="info" /> UDP does not get through, so all its traffic takes a relay
          <small>That works, but is slower. For direct paths, let its firewall pass outgoing UDP.</small>
        </li>
      )}
    </ul>
  );
}
