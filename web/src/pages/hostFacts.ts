// What the page Hosts says about a node, in words.

import manual from '../../../docs/reference/health.md?raw';
import type { NodeRow } from '../core/contract';

// The last column of the manual's table of issues, without its links.
const ADVICE = new Map(
  [...manual.matchAll(/^\| `(\w+)` \| \w+ \|.*\| ([^|]+) \|$/gm)].map(([, code = '', advice = '']) => [
    code,
    advice.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1'),
  ]),
);
ADVICE.set(
  'node_dead',
  'Check its power and its network. If it is gone for good, type `grapevine remove`. If it may come and go, give it a type that `grapevine console --roaming` lists.',
);
ADVICE.set('node_suspected', 'Wait a few seconds: it either answers, or is declared dead.');

export function adviceFor(kind: string): string | undefined {
  return ADVICE.get(kind);
}

export function isPresent(node: NodeRow): boolean {
  return node.state === 'member' || node.state === 'suspected';
}

export function labelOf(node: Pick<NodeRow, 'host' | 'name'>): string {
  return node.host || node.name;
}

export function pathOf({ profile }: NodeRow): string {
  if (!profile || profile.direct + profile.relayed === 0) return '–';
  if (profile.relayed === 0) return 'direct';
  return profile.direct === 0 ? 'relayed' : `${profile.direct} direct, ${profile.relayed} relayed`;
}

export function hasNoUdp({ profile }: NodeRow): boolean {
  return profile?.has_udp === false && profile.direct === 0 && profile.relayed > 0;
}

// Nodes write of each other by the first ten digits of their ids. This puts the name before each.
export function withHosts(text: string, nodes: Iterable<NodeRow>): string {
  let all: NodeRow[] | undefined;
  return text.replace(/(?<= )(?<!--\w+ )[0-9a-f]{10}\b/g, (digits) => {
    const node = (all ??= [...nodes]).find(({ id }) => id.startsWith(digits));
    return node ? `${labelOf(node)} (${digits})` : digits;
  });
}

// The rows of a list in another node's answer, which may be anything. Members that are neither plain values nor lists of
// them are left out, because even String() can throw on an object.
export function listIn<Row>(answer: unknown, member: string): Row[] {
  const list = (answer as Record<string, unknown> | undefined)?.[member];
  const isPlain = (value: unknown): boolean => typeof value !== 'object';
  return (Array.isArray(list) ? (list as unknown[]) : []).map(
    (row) => Object.fromEntries(Object.entries(row ?? {}).filter(([, value]) => [value].flat().every(isPlain))) as Row,
  );
}
