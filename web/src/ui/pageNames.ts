// The pages as the navigation groups them, each with the key that leads there after `g`.

import type { Page } from '../core/route';

export interface PageName {
  page: Page;
  name: string;
  key: string;
}

export const GROUPS: { name: string; needsSupervisor?: boolean; pages: PageName[] }[] = [
  {
    name: 'Now',
    pages: [
      { page: 'hosts', name: 'Hosts', key: 'h' },
      { page: 'services', name: 'Services', key: 's' },
      { page: 'topology', name: 'Topology', key: 'o' },
      { page: 'nodes', name: 'Nodes', key: 'n' },
      { page: 'paths', name: 'Paths', key: 'p' },
      { page: 'cache', name: 'Cache', key: 'd' },
      { page: 'topics', name: 'Topics', key: 'v' },
      { page: 'members', name: 'Members', key: 'w' },
      { page: 'alerts', name: 'Alerts', key: 'a' },
    ],
  },
  {
    name: 'History',
    pages: [
      { page: 'timeline', name: 'Timeline', key: 't' },
      { page: 'messages', name: 'Messages', key: 'm' },
      { page: 'traces', name: 'Traces', key: 'r' },
      { page: 'charts', name: 'Metrics', key: 'e' },
      { page: 'boot', name: 'Boot', key: 'b' },
    ],
  },
  {
    name: 'Experiments',
    needsSupervisor: true,
    pages: [
      { page: 'chaos', name: 'Chaos', key: 'c' },
      { page: 'tests', name: 'Tests', key: 'x' },
    ],
  },
];

export const PAGE_NAMES = GROUPS.flatMap(({ pages }) => pages);
