// What is between two nodes: the path, why it is that one, and the messages that took it.

import { withParameters } from '../core/api';
import type { NodeDetail } from '../core/contract';
import { age, clock, microseconds } from '../core/format';
import { href } from '../core/route';
import { useFetched } from '../live/fetched';
import { useWorld } from '../live/hooks';
import { messageKey, useMessages } from '../live/messages';
import { linkKey, type WorldStore } from '../live/store';
import { isBetween, otherEnd } from '../topology/links';
import { Facts, LinkFacts } from '../topology/Tip';
import { Link } from '../ui/Link';
import { OutcomeBadge } from '../ui/marks';
import { Panel } from './NodePanel';
import { natText } from './NodePaths';

const MESSAGES_SHOWN = 6;
const RANDOM_PORTS = ['random_ports', 'not_guessed'];

// The obstacle is the last part of a verdict.
function reasonOf(verdict: string): string {
  const reason = verdict.split('reachable only through a relay: ').pop() ?? '';
  return reason.charAt(0).toUpperCase() + reason.slice(1);
}

// Of one end, by what it says of the other.
function lostText(other: NodeDetail | undefined): string | undefined {
  const connections = other?.why?.connections?.filter((each) => each.packets_lost !== undefined) ?? [];
  if (connections.length === 0) return undefined;
  const lost = connections.reduce((sum, each) => sum + (each.packets_lost ?? 0), 0);
  return `${lost} that it sent on this link, in ${age(Math.max(...connections.map((each) => each.since_ms)))}`;
}

export function LinkPanel({
  ends: [a, b],
  store,
  onClose,
}: {
  ends: [string, string];
  store: WorldStore;
  onClose: () => void;
}): React.JSX.Element {
  const isNow = useWorld() === store;
  const links = store.linksOf(a).filter((link) => otherEnd(link, a) === b);
  return (
    <Panel label="Selected link" onClose={onClose}>
      {links.length === 0 && (
        <p className="subject">
          {store.nameOf(a)} and {store.nameOf(b)}
          {!store.knowsLinksOf(a) ? ': their link is not loaded.' : isNow ? ' have no link now.' : ' had no link then.'}
        </p>
      )}
      {links.map((link) => (
        <LinkFacts key={linkKey(link)} link={link} store={store} />
      ))}
      {isNow && <Ends a={a} b={b} store={store} />}
      {isNow && <Between a={a} b={b} store={store} />}
    </Panel>
  );
}

function Ends({ a, b, store }: { a: string; b: string; store: WorldStore }): React.JSX.Element {
  const path = (id: string, by: string): string => withParameters(`/api/nodes/${encodeURIComponent(id)}`, { by });
  const ends = [useFetched<NodeDetail>(path(a, b), 5000).data, useFetched<NodeDetail>(path(b, a), 5000).data];
  const hindered = ends.find((end) => end?.why?.obstacle && end.why.obstacle !== 'none')?.why;
  return (
    <>
      {hindered && (
        <>
          <h2>Why it is not direct</h2>
          <p className="said">{reasonOf(hindered.verdict ?? '')}.</p>
          {RANDOM_PORTS.includes(hindered.obstacle ?? '') && (
            <p className="note">A port that one of the routers forwards would make it direct.</p>
          )}
        </>
      )}
      <h2>Its ends</h2>
      {[a, b].map((id, i) => (
        <div key={id} className="end">
          <Link to={href('nodes', id)}>{store.nameOf(id)}</Link>
          <Facts
            rows={[
              ['NAT', ends[i] && natText(ends[i].network)],
              ['Packets lost', lostText(ends[1 - i])],
              ['Fault', store.hurtNodes.get(id)],
            ]}
          />
          <Link to={href('paths', '', { from: store.nameOf(id), to: store.nameOf(id === a ? b : a) })}>
            Ping the other end from here
          </Link>
        </div>
      ))}
    </>
  );
}

function Between({ a, b, store }: { a: string; b: string; store: WorldStore }): React.JSX.Element {
  const messages = useMessages().messages.filter((message) => isBetween(store, message, a, b));
  return (
    <>
      <h2>
        Messages{' '}
        {messages.length > 0 && <Link to={href('messages', '', { between: `${a},${b}` })}>all {messages.length}</Link>}
      </h2>
      {messages.length === 0 && (
        <p className="note">None of the traced messages went between these two. Gossip is not traced.</p>
      )}
      <ul className="between">
        {messages.slice(0, MESSAGES_SHOWN).map((message) => (
          <li key={messageKey(message)}>
            <Link to={href('traces', message.trace_id)}>{clock(message.unix_ms)}</Link>
            <OutcomeBadge outcome={message.outcome} />
            <small>{microseconds(message.latency_us)}</small>
          </li>
        ))}
      </ul>
    </>
  );
}
