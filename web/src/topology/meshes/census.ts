// What the nodes of a mesh add up to, which mesh is worst, and what goes between meshes.

import { byName } from '../../core/format';
import type { HeldNode, WorldStore } from '../../live/store';
import { flowsOf, type Flow } from '../links';
import { healthOf, healthRank, RANKED, runs, type Health } from '../looks';

export interface Totals {
  nodes: number;
  counts: Map<Health, number>;
  cpu: number; // These four: of the nodes that run and have such a budget.
  cpuBudget: number;
  memory: number;
  memoryBudget: number;
  gossip: number | null; // Messages a second, of the nodes whose rate is known; null if there is none.
}

export interface Census extends Totals {
  mesh: string;
  state: string; // Of the mesh: whole, split, unknown or over.
  hurt: number; // Nodes.
  cells: { id: string; health: Health; dimmed: boolean }[];
}

function nothing(): Totals {
  return { nodes: 0, counts: new Map(), cpu: 0, cpuBudget: 0, memory: 0, memoryBudget: 0, gossip: null };
}

export function censusOf(store: WorldStore, mesh: string, shown: (node: HeldNode) => boolean = () => true): Census {
  const out: Census = { ...nothing(), mesh, state: store.meshes.get(mesh)?.state ?? 'whole', hurt: 0, cells: [] };
  const now = performance.now();
  for (const node of store.nodesOf(mesh)) {
    const health = healthOf(node);
    out.nodes += 1;
    out.counts.set(health, (out.counts.get(health) ?? 0) + 1);
    out.cells.push({ id: node.id, health, dimmed: !shown(node) });
    if (store.hurtNodes.has(node.id)) out.hurt += 1;
    if (!runs(node)) continue;
    if (node.cpu_budget_millicores > 0) out.cpu += node.cpu_millicores;
    if (node.memory_budget_kib > 0) out.memory += node.memory_kib;
    out.cpuBudget += node.cpu_budget_millicores;
    out.memoryBudget += node.memory_budget_kib;
    const rate = store.history.rate(node.id, 'messages', now);
    if (rate !== null) out.gossip = (out.gossip ?? 0) + rate;
  }
  return out;
}

export function totalsOf(all: Iterable<Totals>): Totals {
  const out = nothing();
  for (const each of all) {
    for (const what of ['nodes', 'cpu', 'cpuBudget', 'memory', 'memoryBudget'] as const) out[what] += each[what];
    for (const [health, count] of each.counts) out.counts.set(health, (out.counts.get(health) ?? 0) + count);
    if (each.gossip !== null) out.gossip = (out.gossip ?? 0) + each.gossip;
  }
  return out;
}

const TROUBLES = RANKED.slice(0, RANKED.indexOf('unasked'));

// A mesh that is split or not known first; then who has more dead, then more suspected, and so on.
export function worstMeshFirst(a: Census, b: Census): number {
  const broken = ({ state }: Census): number => (state === 'split' ? 2 : state === 'unknown' ? 1 : 0);
  let order = broken(b) - broken(a);
  for (const health of TROUBLES) order ||= (b.counts.get(health) ?? 0) - (a.counts.get(health) ?? 0);
  return order || byName(a.mesh, b.mesh);
}

// Those that are not well, of one mesh or of all. Of equally bad ones, who has been so longest: the list stays calm.
export function worstNodes(store: WorldStore, mesh: string): HeldNode[] {
  return [...store.troubled]
    .flatMap((id) => store.nodes.get(id) ?? [])
    .filter((node) => mesh === '' || node.mesh === mesh)
    .sort((a, b) => healthRank(a) - healthRank(b) || a.since_unix_ms - b.since_unix_ms || (a.name < b.name ? -1 : 1));
}

// From one mesh to another: those that fail first, then the busiest.
export function meshFlows(store: WorldStore): Flow[] {
  const flows = new Map<string, Flow>();
  for (const { from: sender, to: receiver, rate, failed } of store.linksBy(store.deliveries).flatMap(flowsOf)) {
    const [from, to] = [store.nodes.get(sender)?.mesh, store.nodes.get(receiver)?.mesh];
    if (from === undefined || to === undefined || from === to) continue;
    const key = `${from} ${to}`;
    const sum = flows.get(key) ?? { rate: 0, failed: 0 };
    flows.set(key, { from, to, rate: sum.rate + rate, failed: sum.failed + failed });
  }
  return [...flows.values()].sort((a, b) => b.failed - a.failed || b.rate - a.rate || byName(a.from, b.from));
}
