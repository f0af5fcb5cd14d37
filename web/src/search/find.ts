// One search for everything: pages, meshes, nodes, alerts, metrics, traces, and what happened.

import type { MetricSummary } from '../core/contract';
import { plural } from '../core/format';
import { traceIdOf } from '../core/jaeger';
import { href } from '../core/route';
import type { HeldNode, WorldStore } from '../live/store';
import { healthRank } from '../topology/looks';
import { PAGE_NAMES } from '../ui/pageNames';

const EACH_MAX = 5;
const NODES_MAX = 8;

export interface Found {
  kind: string;
  text: string;
  to: string;
  node?: HeldNode;
}

// All words have to occur, in any order. A word can also be the beginning of an id, or a part of an address.
export function find(typed: string, store: WorldStore, metrics: MetricSummary[]): Found[] {
  const text = typed.trim().toLowerCase();
  const words = text.split(/\s+/);
  const fits = (name: string): boolean => words.every((word) => name.toLowerCase().includes(word));
  const pages = PAGE_NAMES.filter(({ name }) => fits(name)).map(({ page, name }) => ({
    kind: 'Page',
    text: name,
    to: href(page),
  }));
  if (text === '') return pages;
  const shortest = (a: string, b: string): number => a.length - b.length || (a < b ? -1 : 1);
  const nodes = [...store.nodes.values()]
    .filter((node) => (text.length >= 4 && node.id.startsWith(text)) || fits(`${node.name} ${node.addrs.join(' ')}`))
    .sort(
      (a, b) =>
        Number(b.name === text) - Number(a.name === text) || healthRank(a) - healthRank(b) || shortest(a.name, b.name),
    );
  const trace = traceIdOf(text);
  return [
    ...pages,
    ...store.members
      .keys()
      .filter(fits)
      .sort(shortest)
      .slice(0, EACH_MAX)
      .map((mesh) => ({ kind: 'Mesh', text: mesh, to: href('topology', '', { mesh }) })),
    ...nodes.slice(0, NODES_MAX).map((node) => ({ kind: 'Node', text: node.name, to: href('nodes', node.id), node })),
    ...(nodes.length > NODES_MAX && words.length === 1
      ? [{ kind: 'Nodes', text: `all ${plural(nodes.length, 'node')}`, to: href('nodes', '', { q: text }) }]
      : []),
    ...[...store.alerts.values()]
      .filter((alert) => fits(`${alert.text} ${alert.kind}`))
      .slice(0, EACH_MAX)
      .map((alert) => ({
        kind: 'Alert',
        text: alert.text,
        to: alert.node ? href('nodes', alert.node) : href('alerts'),
      })),
    ...metrics
      .filter(({ name, description }) => fits(`${name} ${description}`))
      .slice(0, EACH_MAX)
      .map(({ name }) => ({ kind: 'Metric', text: name, to: href('charts', '', { metric: name }) })),
    ...(/^[0-9a-f]{6,32}$/.test(trace) ? [{ kind: 'Trace', text: trace, to: href('traces', trace) }] : []),
    { kind: 'Timeline', text: `events with “${text}”`, to: href('timeline', '', { q: text }) },
    { kind: 'Messages', text: `messages with “${text}”`, to: href('messages', '', { q: text }) },
  ];
}
