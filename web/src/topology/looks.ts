// What things look like. A colour has one meaning: green is well, amber is in doubt, red is down or failing, grey is not known or not
// there, blue is messages, violet is a relay, and pink is a fault that somebody made. A type is a shape, and has no colour.
// Each state has a sign and each link a pattern, so that colour never stands alone. All views read this one table.

import type { LinkRow, NodeRow, Trouble } from '../core/contract';

export const TYPES = ['gateway', 'broker', 'compute', 'registry', 'console'] as const;

// Paths in a square of 16.
const SHAPES: Record<string, string> = {
  gateway: 'M8 .8 15.2 8 8 15.2.8 8Z',
  broker: 'M3.5 2h9A1.5 1.5 0 0 1 14 3.5v9a1.5 1.5 0 0 1-1.5 1.5h-9A1.5 1.5 0 0 1 2 12.5v-9A1.5 1.5 0 0 1 3.5 2Z',
  compute: 'M8 1.5a6.5 6.5 0 1 0 .01 0Z',
  registry: 'M8 1.2 14 4.6v6.8L8 14.8 2 11.4V4.6Z',
  console: 'M8 1.5 15 14H1Z',
};

export function shapeOf(type: string): string {
  return (Object.hasOwn(SHAPES, type) && SHAPES[type]) || 'M8 1.2 15 6.4 12.4 14.6H3.6L1 6.4Z';
}

export function typeOrder(type: string): number {
  const at = (TYPES as readonly string[]).indexOf(type);
  return at < 0 ? TYPES.length : at;
}

export type Tone = 'ok' | 'warn' | 'bad' | 'quiet';
export type Health = Exclude<Trouble, 'member'> | 'issue' | 'unasked' | 'well';

// Worst first.
export const HEALTH: Record<Health, { words: string; sign: string; tone: Tone }> = {
  dead: { words: 'dead', sign: '✕', tone: 'bad' },
  suspected: { words: 'suspected', sign: '!', tone: 'warn' },
  wedged: { words: 'wedged', sign: '‖', tone: 'warn' },
  issue: { words: 'reports a problem', sign: '⚑', tone: 'warn' },
  over: { words: 'over its budget', sign: '↑', tone: 'warn' },
  unknown: { words: 'unknown', sign: '?', tone: 'quiet' },
  ended: { words: 'ended', sign: '⊘', tone: 'quiet' },
  starting: { words: 'starting', sign: '◐', tone: 'quiet' },
  unasked: { words: 'member, health unknown', sign: '◌', tone: 'quiet' },
  well: { words: 'member', sign: '●', tone: 'ok' },
  away: { words: 'away', sign: '○', tone: 'quiet' },
};
export const RANKED = Object.keys(HEALTH) as Health[];

export type Judged = Pick<NodeRow, 'trouble' | 'health_known'> & { issue?: string | undefined };

// The server's word. One that these pages do not know is unknown, not well.
export function healthOf({ trouble, issue, health_known: known }: Judged): Health {
  if (trouble === 'member') return issue !== undefined ? 'issue' : known ? 'well' : 'unasked';
  return RANKED.includes(trouble) ? trouble : 'unknown';
}

export function healthRank(node: Judged): number {
  return RANKED.indexOf(healthOf(node));
}

// What the alert about a node says, without the node's name.
export function problemOf({ name, issue }: { name: string; issue: string | undefined }): string | undefined {
  return issue?.startsWith(name) ? issue.slice(name.length).replace(/^:? /, '') : issue;
}

// A member of which no problem is known.
export function isUntroubled(health: Health): boolean {
  return health === 'well' || health === 'unasked';
}

export function isCalm(health: Health): boolean {
  return isUntroubled(health) || health === 'away';
}

// What does not run has no load and no peers, whatever it said last.
export function runs(node: Pick<NodeRow, 'state' | 'process'>): boolean {
  return (node.state === 'member' || node.state === 'suspected') && node.process !== 'ended';
}

export function loadOf(
  node: Pick<NodeRow, 'cpu_millicores' | 'cpu_budget_millicores' | 'memory_kib' | 'memory_budget_kib'>,
): number | null {
  const parts: number[] = [];
  if (node.cpu_budget_millicores > 0) parts.push(node.cpu_millicores / node.cpu_budget_millicores);
  if (node.memory_budget_kib > 0) parts.push(node.memory_kib / node.memory_budget_kib);
  return parts.length === 0 ? null : Math.max(...parts);
}

export type LinkLook = 'eager' | 'half' | 'lazy' | 'plain' | 'relayed' | 'disputed' | 'delivery' | 'failing' | 'hurt';

// `ink` is a custom property of the style sheet.
export const LINKS: Record<LinkLook, { words: string; ink: string; width: number; dash: number[] }> = {
  eager: { words: 'carries gossip', ink: '--link', width: 1.8, dash: [] },
  half: { words: 'carries gossip one way', ink: '--link', width: 1.6, dash: [9, 3] },
  lazy: { words: 'spare', ink: '--link-faint', width: 1.2, dash: [2, 3] },
  plain: { words: 'neighbours', ink: '--link-faint', width: 1.2, dash: [] },
  relayed: { words: 'through a relay', ink: '--relay', width: 2, dash: [10, 3, 2, 3] },
  disputed: { words: 'only one end has it', ink: '--mark-warn', width: 1.6, dash: [5, 4] },
  delivery: { words: 'messages between meshes', ink: '--accent', width: 1.6, dash: [] },
  failing: { words: 'messages fail', ink: '--bad', width: 2.4, dash: [7, 4] },
  hurt: { words: 'hurt on purpose', ink: '--fault', width: 3, dash: [6, 4] },
};

type Role = Pick<LinkRow, 'kind' | 'said_by' | 'eager' | 'failed_from_a' | 'failed_from_b'>;

// Some of its traced messages of the last minute failed, and it has not recovered since.
export function isFailing({ failed_from_a: fromA = 0, failed_from_b: fromB = 0 }: Role): boolean {
  return fromA + fromB > 0;
}

export function lookOf(link: Role & Pick<LinkRow, 'relay'>): LinkLook {
  return link.relay ? 'relayed' : roleOf(link);
}

// What it is for, whatever its path.
export function roleOf(link: Role): LinkLook {
  if (link.kind === 'delivery') return isFailing(link) ? 'failing' : 'delivery';
  if (link.said_by !== 'both') return 'disputed';
  if (link.eager === 'both') return 'eager';
  if (link.eager === 'neither') return 'lazy';
  return link.eager === 'a' || link.eager === 'b' ? 'half' : 'plain';
}
