// Links in words, and what follows from them for a node.

import type { LinkRow, MessageSample } from '../core/contract';
import { perSecond } from '../core/format';
import { linkKey, type WorldStore } from '../live/store';
import { LINKS, lookOf, roleOf, type LinkLook } from './looks';

const HUB_LINKS = 3;

// Two nodes in an address. Both their links, if they have two, are one subject.
export function pairOf({ a, b }: { a: string; b: string }): string {
  return a < b ? `${a}-${b}` : `${b}-${a}`;
}

export function endsOf(pair: string | null): [string, string] | null {
  const [a, b, ...more] = (pair ?? '').split('-');
  return a && b && more.length === 0 ? [a, b] : null;
}

export function otherEnd(link: LinkRow, id: string): string {
  return link.a === id ? link.b : link.a;
}

export function shownAs(store: WorldStore, link: LinkRow): LinkLook {
  return store.hurtLinks.has(linkKey(link)) ? 'hurt' : lookOf(link);
}

export interface Flow {
  from: string;
  to: string;
  rate: number; // Messages a second.
  failed: number; // The part of that rate that failed.
}

// The direction that fails most is first.
export function flowsOf(link: LinkRow): Flow[] {
  const { a, b, rate = 0, rate_from_a: fromA = rate } = link;
  return [
    { from: a, to: b, rate: fromA, failed: link.failed_from_a ?? 0 },
    { from: b, to: a, rate: rate - fromA, failed: link.failed_from_b ?? 0 },
  ]
    .filter((flow) => flow.rate > 1e-9)
    .sort((x, y) => y.failed - x.failed);
}

// ", 40% failed"; empty if none did.
export function failedText({ rate, failed }: Pick<Flow, 'rate' | 'failed'>): string {
  return failed > 0 ? `, ${Math.max(1, Math.round((100 * failed) / rate))}% failed` : '';
}

export function linkSentence(link: LinkRow, nameOf: (id: string) => string): string {
  const [a, b] = [nameOf(link.a), nameOf(link.b)];
  if (link.kind === 'delivery') {
    const flows = flowsOf(link).map(
      (flow) =>
        `${nameOf(flow.from)} → ${nameOf(flow.to)}: ${perSecond(flow.rate, 'traced messages')}${failedText(flow)}`,
    );
    return flows.join('; ') || `${a} – ${b}: messages`;
  }
  if (link.said_by !== 'both') {
    const [says, silent] = link.said_by === 'a' ? [a, b] : [b, a];
    return `${says} says it is a neighbour of ${silent}; ${silent} does not say so`;
  }
  return `${a} – ${b}: ${LINKS[roleOf(link)].words}`;
}

export function pathText(link: LinkRow): string {
  if (link.relay) return `relay ${link.relay}`;
  return link.rtt_us === undefined ? 'not known' : 'direct';
}

// Whether a message went between these two, either way. Each is the id of a node or the name of a mesh.
export function isBetween(store: WorldStore, message: MessageSample, one: string, other: string): boolean {
  const is = (id: string, end: string): boolean => id === end || store.nodes.get(id)?.mesh === end;
  // One that reached nobody counts for whom it was meant.
  const goesTo = (end: string): boolean =>
    message.to === ''
      ? `${store.nodes.get(end)?.name ?? end}.`.startsWith(`${message.name}.`) || message.name.startsWith(`${end}.`)
      : is(message.to, end);
  return (is(message.from, one) && goesTo(other)) || (is(message.from, other) && goesTo(one));
}

export interface Standing {
  peers: number;
  tree: number | null; // Links that carry gossip; null where that is not known.
  relayed: number;
  role: 'hub' | 'leaf' | null;
}

// A node's place in the tree that gossip takes: a hub passes it on to several, a leaf to nobody.
export function standingOf(store: WorldStore, id: string): Standing {
  const links = store.linksOf(id).filter((link) => link.kind === 'overlay');
  const known = links.length > 0 && links.every((link) => link.eager !== 'unknown');
  const tree = known ? links.filter((link) => link.eager !== 'neither').length : null;
  return {
    peers: links.length,
    tree,
    relayed: links.filter((link) => link.relay).length,
    role: tree === 1 ? 'leaf' : tree !== null && tree >= HUB_LINKS ? 'hub' : null,
  };
}
