import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { AlertRow, MessageSample, MetricSeries, World } from '../src/core/contract';
import { oddMessages } from '../src/live/messages';
import { WorldStore } from '../src/live/store';
import { noticedText } from '../src/pages/FaultNote';
import { find } from '../src/search/find';
import { cardLayout, curveOf, routeOf, type Box } from '../src/topology/cards/cardLayout';
import { ratesOf } from '../src/topology/cards/messageRates';
import { layout, type Place } from '../src/topology/graph/layout';
import { FEW_LINKS, linksToDraw, type Picture } from '../src/topology/graph/paint';
import { levelFor } from '../src/topology/level';
import { isBetween, linkSentence, shownAs, standingOf } from '../src/topology/links';
import { healthOf } from '../src/topology/looks';
import { censusOf, meshFlows, worstMeshFirst, worstNodes } from '../src/topology/meshes/census';
import { link, node, world } from './rows';

function storeOf(more: Partial<World>): WorldStore {
  const store = new WorldStore(() => 0);
  store.replace(world({ links: [], ...more }), 0);
  return store;
}

const inside = ({ x, y }: Place, box: Box): boolean =>
  x > box.x + 0.01 && x < box.x + box.width - 0.01 && y > box.y + 0.01 && y < box.y + box.height - 0.01;
const between = (a: Place, b: Place, t: number): Place => ({ x: a.x + (b.x - a.x) * t, y: a.y + (b.y - a.y) * t });
const STEPS = Array.from({ length: 41 }, (_, i) => i / 40);

describe('the layout of cards', () => {
  const plans = fc
    .tuple(
      fc.array(fc.integer({ min: 1, max: 14 }), { minLength: 1, maxLength: 6 }),
      fc.integer({ min: 300, max: 2400 }),
    )
    .map(([sizes, width]) => {
      const meshes = sizes.map((size, m) => ({
        mesh: `m${m}`,
        ids: Array.from({ length: size }, (_, i) => `${m}.${i}`),
      }));
      return { width, plan: cardLayout(meshes, width) };
    });

  it('keeps cards apart and within the width', () => {
    fc.assert(
      fc.property(plans, ({ width, plan }) => {
        const cards = [...plan.cards.values()];
        const overlap = (a: Box, b: Box): boolean =>
          a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
        return cards.every((a) => a.x >= 0 && a.x + a.width <= width && cards.every((b) => a === b || !overlap(a, b)));
      }),
    );
  });

  it('lets no link pass behind a card', () => {
    fc.assert(
      fc.property(plans, fc.nat(), fc.nat(), ({ plan }, i, j) => {
        const cards = [...plan.cards.values()];
        const [a, b] = [cards[i % cards.length], cards[j % cards.length]];
        if (!a || !b || a === b) return true;
        // A curve lies within its four points.
        const corners = a.lane === b.lane ? curveOf(a, b) : routeOf(a, b);
        const points = corners.slice(1).flatMap((to, k) => STEPS.map((t) => between(corners[k] ?? to, to, t)));
        return points.every((point) => cards.every((card) => !inside(point, card)));
      }),
      { numRuns: 500 },
    );
  });
});

describe('the level of detail', () => {
  it('condenses as nodes grow, and is what was asked for where that can be shown', () => {
    expect([
      levelFor(19, 2, null),
      levelFor(1000, 10, null),
      levelFor(1000, 100, null),
      levelFor(10_000, 1, null),
    ]).toEqual(['cards', 'graph', 'meshes', 'meshes']);
    expect([levelFor(19, 2, 'meshes'), levelFor(10_000, 100, 'cards'), levelFor(19, 2, 'toString')]).toEqual([
      'meshes',
      'meshes',
      'cards',
    ]);
  });

  it('draws of many links only those of one node, and those that are news', () => {
    const nodes = Array.from({ length: FEW_LINKS + 2 }, (_, i) => node(`n${i}`));
    const links = nodes.slice(1).map(({ id }, i) => link(`n${i}`, id, i === 7 ? { relay: 'http://r/' } : {}));
    const store = storeOf({ nodes, links });
    const picture = {
      store,
      plan: layout([{ mesh: 'mesh1', nodes }], 800, 600),
      camera: { x: 0, y: 0, k: 1 },
      size: { width: 800, height: 600 },
      shown: () => true,
      hovered: null,
      selected: null,
      selectedLink: null,
    };
    expect(linksToDraw(picture).map(({ a }) => a)).toEqual(['n7']);
    expect(linksToDraw({ ...picture, hovered: 'n20' }).map(({ a }) => a)).toEqual(['n7', 'n19', 'n20']);
  });
});

describe('links', () => {
  it('make a hub and a leaf only where it is known which of them carry gossip', () => {
    const links = [
      link('a', 'b'),
      link('a', 'c'),
      link('a', 'd'),
      link('b', 'c', { eager: 'neither' }),
      link('d', 'e', { eager: 'unknown' }),
    ];
    const store = storeOf({ nodes: [...'abcde'].map((id) => node(id)), links });
    expect([...'abde'].map((id) => standingOf(store, id).role)).toEqual(['hub', 'leaf', null, null]);
    store.apply({ version: 6, links_gone: [{ a: 'a', b: 'd' }] });
    expect(standingOf(store, 'a')).toMatchObject({ role: null, tree: 2 });
  });

  it('say which way messages go', () => {
    const flow = link('a', 'b', { kind: 'delivery', rate: 5, rate_from_a: 0 });
    expect(linkSentence(flow, (id) => id)).toBe('b → a: 5 traced messages/s');
    const store = storeOf({ nodes: [node('a'), node('b', { mesh: 'mesh2' })], links: [flow] });
    expect(meshFlows(store)).toEqual([{ from: 'mesh2', to: 'mesh1', rate: 5, failed: 0 }]);
  });

  it('are red where messages fail, and drawn among any number of others', () => {
    const nodes = [node('a'), node('b', { mesh: 'mesh2' }), ...Array.from({ length: 200 }, (_, i) => node(`n${i}`))];
    const failing = link('a', 'b', { kind: 'delivery', rate: 5, rate_from_a: 1, failed_from_b: 2 });
    const store = storeOf({
      nodes,
      links: [failing, ...nodes.slice(2).map(({ id }) => link('b', id, { kind: 'delivery', rate: 9 }))],
    });
    expect(shownAs(store, failing)).toBe('failing');
    expect(linkSentence(failing, (id) => id)).toMatch(/^b → a: .*, 50% failed; a → b: [^,]*$/);
    expect(meshFlows(store)[0]).toMatchObject({ from: 'mesh2', to: 'mesh1', failed: 2 });
    const plan = { places: new Map(nodes.map(({ id }) => [id, { x: 0, y: 0 }])) };
    const picture = { store, plan, hovered: null, selected: null, selectedLink: null } as Picture;
    expect(linksToDraw(picture)).toEqual([failing]);
  });

  it('have the messages that nobody handled, too', () => {
    const store = storeOf({ nodes: [node('a'), node('b', { mesh: 'mesh2', name: 'mesh2.broker.b' }), node('c')] });
    const lost = { from: 'a', to: '', name: 'mesh2.broker' } as MessageSample;
    expect([
      isBetween(store, lost, 'b', 'a'),
      isBetween(store, lost, 'mesh1', 'mesh2'),
      isBetween(store, lost, 'a', 'c'),
    ]).toEqual([true, true, false]);
  });
});

describe('a census', () => {
  const nodes = [
    node('a', { mesh: 'm10' }),
    node('b', { mesh: 'm2' }),
    node('c', { mesh: 'm3', trouble: 'suspected', state: 'suspected' }),
    node('d', { mesh: 'm4', trouble: 'dead', state: 'dead' }),
    node('e', { mesh: 'm5' }),
  ];

  it('puts the worst mesh first, and counts no load of the dead', () => {
    const store = storeOf({ nodes, meshes: [{ name: 'm5', state: 'split' }] });
    const all = store.members.keys().map((mesh) => censusOf(store, mesh));
    expect(all.sort(worstMeshFirst).map(({ mesh, cpu }) => `${mesh} ${cpu}`)).toEqual([
      'm5 5',
      'm4 0',
      'm3 5',
      'm2 5',
      'm10 5',
    ]);
  });

  it('does not call a member well while there is an alert about it', () => {
    const store = storeOf({ nodes });
    store.apply({ version: 6, alerts: [{ id: 'x', node: 'a', text: 'has no neighbour' } as AlertRow] });
    store.apply({ version: 7, nodes: [node('a', { mesh: 'm10' })] });
    expect(worstNodes(store, '').map(healthOf)).toEqual(['dead', 'suspected', 'issue']);
    store.apply({ version: 8, alerts_gone: ['x'], nodes_gone: ['d'] });
    expect(worstNodes(store, '').map(({ id }) => id)).toEqual(['c']);
  });
});

describe('rates of messages', () => {
  it('add up over outcomes, and say nothing across a restart', () => {
    const series = (instance: string, before: number, value: number): MetricSeries =>
      ({
        instance,
        value,
        unix_us: 50e6,
        history: [
          [0, 0, 0],
          [10e6, before, 0],
          [40e6, value, 0],
        ],
      }) as MetricSeries;
    expect([...ratesOf([series('a', 20, 100), series('a', 0, 40), series('b', 90, 3)])]).toEqual([['a', 3]]);
  });
});

describe('messages that are worth a look', () => {
  const many = (count: number, more: Partial<MessageSample>): MessageSample[] =>
    Array.from(
      { length: count },
      () => ({ unix_ms: 0, name: 'm.t', to: 'a', outcome: 'acknowledged', latency_us: 500, ...more }) as MessageSample,
    );

  it('are those far slower than most, and lead to who got them', () => {
    const messages = [
      ...many(90, {}),
      ...many(8, { to: 'b', latency_us: 300_000 }),
      ...many(2, { to: '', outcome: 'deadline' }),
    ];
    expect(oddMessages(messages, 0)).toEqual({ of: 100, slow: 8, failed: 2, longest_us: 300_000, mostly: 'b' });
    expect(oddMessages(messages, 61_000)).toBeNull();
  });

  it('are not a few, nor those of a handler that is always slow', () => {
    expect(
      oddMessages(
        [...many(90, {}), ...many(4, { latency_us: 300_000 }), ...many(30, { name: 'm.slow', latency_us: 2e6 })],
        0,
      ),
    ).toBeNull();
  });
});

describe('the search', () => {
  const store = storeOf({ nodes: [node('abcdef01'), node('b', { trouble: 'dead', addrs: ['10.0.0.7:1'] })] });
  const found = (text: string): string[] =>
    find(text, store, [])
      .slice(0, -2)
      .map(({ kind, text: name }) => `${kind} ${name}`);

  it('finds by words in any order, by address and by id, the worst node first', () => {
    expect(found('BROKER mesh1')).toEqual(['Node mesh1.broker.b', 'Node mesh1.broker.abcdef01']);
    expect(found('10.0.0.7')).toEqual(['Node mesh1.broker.b']);
    expect(found('abcdef')).toEqual(['Node mesh1.broker.abcdef01', 'Trace abcdef']);
    expect(found('path')).toEqual(['Page Paths']);
  });
});

describe('a fault', () => {
  it('says who noticed it first, and that nobody did', () => {
    const noticed = [
      { observer: 'b', subject: 'x', after_ms: 2000 },
      { observer: 'a', subject: 'x', after_ms: 1500 },
    ];
    expect(noticedText({ noticed, until: null })).toBe('2 nodes noticed, first a after 1.5 s.');
    expect(noticedText({ noticed: [], until: 5 })).toBe('Nobody noticed.');
  });
});
