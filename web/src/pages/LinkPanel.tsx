// What is between two nodes: the path, why it is that one, and the messages that took it.

import { withParameters } from '../core/api';
import type { NodeDetail } from '../core/contract';
import { clock, microseconds } from '../core/format';
import { href } from '../core/route';
import { useFetched } from '../live/fetched';
import { useWorld } from '../live/hooks';
import { linkKey, type WorldStore } from '../live/store';
import { isBetween, otherEnd } from '../topology/links';
import { Facts, LinkFacts } from '../topology/Tip';
import { Link } from '../ui/Link';
import { OutcomeBadge } from '../ui/marks';
import { messageKey, useMessages } from './Messages';
import { Panel } from './NodePanel';
import { natText } from './NodePaths';

const MESSAGES_SHOWN = 6;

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
          {store.nameOf(a)} and {store.nameOf(b)} have no link {isNow ? 'now' : 'at that moment'}.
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
          <p className="said">
            {hindered.by} says: {hindered.verdict}.
          </p>
        </>
      )}
      <h2>Its ends</h2>
      {[a, b].map((id, i) => (
        <div key={id} className="end">
          <Link to={href('nodes', id)}>{store.nameOf(id)}</Link>
          <Facts
            rows={[
              ['NAT', ends[i] && natText(ends[i].network)],
              ['Fault', store.hurtNodes.get(id)],
            ]}
          />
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
