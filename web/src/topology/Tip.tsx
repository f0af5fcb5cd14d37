// What is said beside the pointer, of a node or a link.

import type { LinkRow } from '../core/contract';
import { age, kib, microseconds, millicores, ofBudget, perSecond, someOf } from '../core/format';
import { useLive } from '../live/hooks';
import { useMessages } from '../live/messages';
import { linkKey, type HeldNode, type WorldStore } from '../live/store';
import { StateBadge, TypeMark } from '../ui/marks';
import { isBetween, linkSentence, pathText, standingOf } from './links';
import { problemOf, runs } from './looks';

const WIDTH = 330;
const HEIGHT = 220;

export interface Pointed {
  x: number; // In the window.
  y: number;
  node?: string | null;
  link?: string | null; // Its key.
}

export function Tip({ at, store }: { at: Pointed; store: WorldStore }): React.JSX.Element | null {
  const node = store.nodes.get(at.node ?? '');
  const link = store.links.get(at.link ?? '');
  if (!node && !link) return null;
  const across =
    at.x > innerWidth - WIDTH
      ? { right: Math.max(4, Math.min(innerWidth - at.x + 12, innerWidth - WIDTH)) }
      : { left: at.x + 14 };
  const down = at.y > innerHeight - HEIGHT ? { bottom: innerHeight - at.y + 12 } : { top: at.y + 14 };
  return (
    <div className="tip" role="presentation" style={{ ...across, ...down }}>
      {node ? <NodeFacts node={node} store={store} /> : link && <LinkFacts link={link} store={store} />}
    </div>
  );
}

// Those without a value are left out.
export function Facts({ rows }: { rows: [string, React.ReactNode][] }): React.JSX.Element {
  return (
    <dl className="facts">
      {rows.flatMap(([name, value]) => (value ? [<dt key={name}>{name}</dt>, <dd key={`${name}:`}>{value}</dd>] : []))}
    </dl>
  );
}

export function NodeFacts({ node, store }: { node: HeldNode; store: WorldStore }): React.JSX.Element {
  const rate = store.history.rate(node.id);
  const { relayed } = standingOf(store, node.id);
  const measured = runs(node) && Number.isFinite(node.age_ms); // Of the past, only states are kept.
  return (
    <>
      <p className="subject">
        <TypeMark type={node.type} /> <b>{node.name}</b>
      </p>
      <Facts
        rows={[
          ['State', <StateBadge node={node} />],
          ['Problem', problemOf(node)],
          [
            'Accused by',
            someOf(
              node.suspected_by.map((id) => store.nameOf(id)),
              3,
            ),
          ],
          ['Fault', store.hurtNodes.get(node.id)],
          ['CPU', measured && ofBudget(node.cpu_millicores, node.cpu_budget_millicores, millicores)],
          ['Memory', measured && ofBudget(node.memory_kib, node.memory_budget_kib, kib)],
          ['Gossip', measured && rate !== null && perSecond(rate, 'messages')],
          ['Neighbours', measured && `${node.peers}${relayed > 0 ? `, ${relayed} through a relay` : ''}`],
          ['Last update', Number.isFinite(node.age_ms) && `${age(store.ageOf(node))} ago`],
        ]}
      />
    </>
  );
}

export function LinkFacts({ link, store }: { link: LinkRow; store: WorldStore }): React.JSX.Element {
  const isNow = useLive().store === store;
  const { messages } = useMessages();
  const last =
    link.kind === 'delivery' && isNow ? messages.find((each) => isBetween(store, each, link.a, link.b)) : undefined;
  return (
    <>
      <p className="subject">{linkSentence(link, (id) => store.nameOf(id))}</p>
      <Facts
        rows={[
          ['Path', last?.path ?? pathText(link)],
          ['Round trip', link.rtt_us !== undefined && microseconds(link.rtt_us)],
          ['Last message', last && `${last.outcome.replaceAll('_', ' ')} after ${microseconds(last.latency_us)}`],
          ['Fault', store.hurtLinks.get(linkKey(link))],
        ]}
      />
    </>
  );
}
