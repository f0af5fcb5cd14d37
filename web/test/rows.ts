// Rows and worlds for tests.

import type { LinkRow, NodeRow, World } from '../src/core/contract';

export function node(id: string, more: Partial<NodeRow> = {}): NodeRow {
  return {
    id,
    name: `mesh1.broker.${id}`,
    mesh: 'mesh1',
    type: 'broker',
    state: 'member',
    process: 'ready',
    addrs: ['127.0.0.1:1'],
    age_ms: 10,
    known_via: 'gossip',
    source: 'own directory',
    started_unix_ms: 0,
    cpu_millicores: 5,
    cpu_budget_millicores: 100,
    memory_kib: 1,
    memory_budget_kib: 10,
    messages_sent: 0,
    messages_received: 0,
    peers: 1,
    suspected_by: [],
    here: true,
    health_known: true,
    host: '',
    version: '0.2.0',
    services: [],
    presence: 'unstated',
    since_unix_ms: 0,
    trouble: 'member',
    supervised: true,
    ended: null,
    ...more,
  };
}

export function link(a: string, b: string, more: Partial<LinkRow> = {}): LinkRow {
  return { a, b, mesh: 'mesh1', said_by: 'both', eager: 'both', kind: 'overlay', ...more };
}

export function world(more: Partial<World> = {}): World {
  return {
    version: 5,
    now_unix_ms: 1000,
    fabric: 'default',
    self: 'a',
    supervisor: { present: true, can_spawn: true },
    read_only: false,
    sources: [],
    meshes: [{ name: 'mesh1' }],
    nodes: [node('a'), node('b')],
    links: [link('a', 'b')],
    alerts: [],
    verdict: { overall: 'well', text: 'all is well', alert: null, since_unix_ms: null, seen: 0 },
    past_since_unix_ms: 0,
    ...more,
  };
}
