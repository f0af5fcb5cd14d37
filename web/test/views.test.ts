import { describe, expect, it } from 'vitest';
import fc from 'fast-check';
import { changedQuery, href, parseRoute } from '../src/core/route';
import { jaegerBase, jaegerTrace, traceIdOf } from '../src/core/jaeger';
import { takeToken } from '../src/core/token';
import { age, bytes, count, duration, kib, millicores, ofBudget } from '../src/core/format';
import { filterOf, passes } from '../src/core/filter';
import { cameraOf, cameraText } from '../src/topology/graph/camera';
import { placeLabels, LABEL_HEIGHT, type LabelWish } from '../src/topology/graph/labels';
import { healthOf, healthRank, loadOf, lookOf } from '../src/topology/looks';
import { linkSentence } from '../src/topology/links';
import { nextInDirection } from '../src/topology/arrows';
import { summary } from '../src/pages/alertRules';
import { parseLayout } from '../src/pages/Spawn';
import { actionsFor } from '../src/pages/Actions';
import { chartOf, pointsOf, readable } from '../src/pages/chartData';
import { tickText } from '../src/ui/Chart';
import { sortedRows } from '../src/ui/Table';
import type { MetricSeries, NodeRow, Verdict } from '../src/core/contract';

describe('routes', () => {
  it('reads back what it writes', () => {
    expect(parseRoute('/', '')).toMatchObject({ page: 'hosts', rest: '' });
    expect(parseRoute('/nowhere', '').page).toBe('missing');
    const [path, search] = href('nodes', 'mesh1.broker/ä', { q: 'a b', mesh: null }).split('?');
    const route = parseRoute(path!, `?${search}`);
    expect([route.page, route.rest, route.query.get('q'), route.query.has('mesh')]).toEqual([
      'nodes',
      'mesh1.broker/ä',
      'a b',
      false,
    ]);
    expect(parseRoute('/traces/%E0%A4%A', '').rest).toBe('%E0%A4%A');
  });
  it('gives one view one address', () => {
    const a = changedQuery(changedQuery(new URLSearchParams(), { type: 'broker' }), { mesh: 'm' });
    const b = changedQuery(changedQuery(new URLSearchParams(), { mesh: 'm', state: 'dead' }), {
      type: 'broker',
      state: null,
    });
    expect(a.toString()).toBe(b.toString());
  });
});

describe('jaeger', () => {
  it('is linked by http only, and its addresses are ids', () => {
    expect(jaegerBase('http://127.0.0.1:16686/')).toBe('http://127.0.0.1:16686');
    expect(jaegerBase('https://traces.example/jaeger/?a=b#c')).toBe('https://traces.example/jaeger');
    for (const text of ['javascript:alert(1)', 'ftp://a/', '//a', 'http://me:secret@a/', '', null, undefined])
      expect(jaegerBase(text)).toBeNull();
    const id = '00ab'.padEnd(32, '1');
    expect(jaegerTrace('http://a', id)).toBe(`http://a/trace/${id}`);
    expect(jaegerTrace('http://a', 'zz')).toBeNull();
    expect(jaegerTrace(null, id)).toBeNull();
    expect(traceIdOf(` http://a/jaeger/trace/${id.replace(/^0+/, '')}?uiFind=b `)).toBe(id);
    expect(traceIdOf(' 00AB ')).toBe('00ab');
  });
});

describe('the token', () => {
  it('leaves the hash, and nothing else does', () => {
    expect(takeToken('#token=ab%2Bc')).toEqual({ token: 'ab+c', rest: '' });
    expect(takeToken('#x=1&token=q')).toEqual({ token: 'q', rest: '#x=1' });
    expect(takeToken('#section')).toEqual({ token: null, rest: '#section' });
    expect(takeToken('#token=')).toEqual({ token: null, rest: '' });
  });
});

describe('formats', () => {
  it('are for people', () => {
    expect([0.4, 3.21, 412, 4_200, 71_000, 3_700_000, 90_000_000, NaN].map(duration)).toEqual([
      '400 µs',
      '3.2 ms',
      '412 ms',
      '4.2 s',
      '1 min 11 s',
      '1 h 1 min',
      '1 d 1 h',
      '–',
    ]);
    expect([200, 4_200, 61_000].map(age)).toEqual(['0 s', '4 s', '1 min 1 s']);
    expect([512, 8_600, 40_000, 3_000_000].map(kib)).toEqual(['512 KiB', '8.4 MiB', '39 MiB', '2.9 GiB']);
    expect([3, 1.5, 12_345, 4_000_000].map(count)).toEqual(['3', '1.50', '12.3 k', '4.0 M']);
    expect(bytes(100)).toBe('100 B');
    expect(ofBudget(549, 1600, millicores)).toBe('549 / 1600 m');
    expect(ofBudget(600, 9000, kib)).toBe('600 KiB / 8.8 MiB');
    expect(ofBudget(7, 0, millicores)).toBe('7 m');
  });
});

const row = (more: Partial<NodeRow>): NodeRow => ({
  id: 'abc',
  health_known: true,
  host: '',
  version: '0.2.0',
  services: [],
  presence: 'unstated',
  name: 'mesh1.broker.abc',
  mesh: 'mesh1',
  type: 'broker',
  state: 'member',
  process: null,
  addrs: ['127.0.0.1:4711'],
  age_ms: 0,
  known_via: 'gossip',
  source: '',
  started_unix_ms: 0,
  cpu_millicores: 50,
  cpu_budget_millicores: 100,
  memory_kib: 10,
  memory_budget_kib: 0,
  messages_sent: 0,
  messages_received: 0,
  peers: 0,
  suspected_by: [],
  here: true,
  since_unix_ms: 0,
  trouble: 'member',
  supervised: true,
  ended: null,
  ...more,
});

describe('looks', () => {
  it('never calls well what is not known to be', () => {
    expect(healthOf(row({}))).toBe('well');
    expect(healthOf(row({ health_known: false }))).toBe('unasked');
    expect(healthOf(row({ trouble: 'over' }))).toBe('over');
    expect(healthOf(row({ trouble: 'something new' as 'member' }))).toBe('unknown');
    expect(healthRank(row({ trouble: 'dead' }))).toBeLessThan(healthRank(row({ trouble: 'over' })));
    expect(healthRank(row({ trouble: 'over' }))).toBeLessThan(healthRank(row({})));
    expect(loadOf(row({}))).toBe(0.5);
    expect(loadOf(row({ cpu_budget_millicores: 0 }))).toBeNull();
  });
  it('shows a dispute as one, and says who says so', () => {
    const link = { a: 'x', b: 'y', mesh: 'm', kind: 'overlay', said_by: 'b', eager: 'both' } as const;
    expect(lookOf(link)).toBe('disputed');
    expect(linkSentence(link, (id) => id.toUpperCase())).toBe('Y says it is a neighbour of X; X does not say so');
    expect(lookOf({ ...link, said_by: 'both', eager: 'unknown' })).toBe('plain');
    expect(lookOf({ ...link, said_by: 'both', eager: 'a' })).toBe('half');
  });
  it('filters by what is asked', () => {
    const filter = (text: string) => filterOf(new URLSearchParams(text));
    expect(passes(row({}), filter('q=4711&type=broker'))).toBe(true);
    expect(passes(row({}), filter('state=trouble'))).toBe(false);
    expect(passes(row({ trouble: 'dead' }), filter('state=trouble'))).toBe(true);
    expect(passes(row({ trouble: 'over' }), filter('state=trouble'))).toBe(true);
    expect(passes(row({ trouble: 'away' }), filter('state=trouble'))).toBe(false);
    expect(passes(row({}), filter('mesh=mesh2'))).toBe(false);
  });
});

describe('alerts', () => {
  it('says well only what the server says now', () => {
    const well: Verdict = { overall: 'well', text: 'all is well', alert: null, since_unix_ms: null, seen: 0 };
    const critical: Verdict = { ...well, overall: 'critical', text: 'one died', alert: 'x' };
    expect(summary({ loaded: true, verdict: well }, true)).toBe(well);
    expect(summary({ loaded: true, verdict: well }, false).overall).toBe('unknown');
    expect(summary({ loaded: false, verdict: well }, true).overall).toBe('unknown');
    expect(summary({ loaded: true, verdict: critical }, false)).toBe(critical);
  });
});

describe('camera', () => {
  it('is a word of the address', () => {
    expect(cameraOf(cameraText({ x: 10, y: -4, k: 1.5 }))).toEqual({ x: 10, y: -4, k: 1.5 });
    for (const text of [null, '', '1,2', '1,2,x', '1,2,0', '1,2,3,4']) expect(cameraOf(text)).toBeNull();
  });
});

describe('labels', () => {
  it('cover no node, no title and no other label', () => {
    const wish = fc.record({
      x: fc.integer({ min: 0, max: 600 }),
      y: fc.integer({ min: 0, max: 400 }),
      width: fc.integer({ min: 20, max: 120 }),
      side: fc.constantFrom('left' as const, 'right' as const, 'above' as const, 'below' as const),
    });
    fc.assert(
      fc.property(fc.array(wish, { maxLength: 40 }), (list) => {
        const wishes: LabelWish[] = list.map((each, i) => ({
          ...each,
          id: String(i),
          text: 'x',
          radius: 8,
          must: false,
          within: { x0: 0, x1: 600 },
        }));
        const title = { x0: 100, x1: 300, y0: 50, y1: 90 };
        const nodes = wishes.map(({ x, y }) => ({ x, y, radius: 10 }));
        const placed = placeLabels(wishes, nodes, 600, 400, [title]);
        for (const a of placed) {
          const box = { x0: a.x, x1: a.x + a.width, y0: a.y - LABEL_HEIGHT / 2, y1: a.y + LABEL_HEIGHT / 2 };
          if (box.x0 < 0 || box.x1 > 600 || box.y0 < 0 || box.y1 > 400) throw new Error('clipped');
          if (box.x0 < title.x1 && title.x0 < box.x1 && box.y0 < title.y1 && title.y0 < box.y1)
            throw new Error('a label covers a title');
          for (const b of placed) {
            if (a !== b && box.x0 < b.x + b.width && b.x < box.x1 && Math.abs(a.y - b.y) < LABEL_HEIGHT)
              throw new Error('two labels overlap');
          }
          for (const n of nodes)
            if (n.x + 10 > box.x0 && n.x - 10 < box.x1 && n.y + 10 > box.y0 && n.y - 10 < box.y1)
              throw new Error('a label covers a node');
        }
      }),
    );
  });
});

describe('arrow keys', () => {
  it('go to the nearest ahead', () => {
    const places = new Map([
      ['a', { x: 0, y: 0 }],
      ['b', { x: 10, y: 1 }],
      ['c', { x: 5, y: 30 }],
      ['d', { x: -9, y: 0 }],
    ]);
    expect(nextInDirection(places, 'a', 1, 0)).toBe('b');
    expect(nextInDirection(places, 'a', 0, 1)).toBe('c');
    expect(nextInDirection(places, 'd', -1, 0)).toBeNull();
    expect(nextInDirection(places, null, 1, 0)).toBe('a');
  });
});

describe('actions', () => {
  it('offer what makes sense', () => {
    expect(actionsFor(row({ process: 'ready' }))).toEqual(['stop', 'kill', 'restart', 'wedge']);
    expect(actionsFor(row({ process: 'wedged' }))).toContain('resume');
    expect(actionsFor(row({ process: 'ended' }))).toEqual(['restart']);
  });
  it('read a layout', () => {
    expect(parseLayout('mesh1 gateway=1 broker=3\n\n m2 compute=2 ')).toEqual([
      { mesh: 'mesh1', per_mesh: { gateway: 1, broker: 3 } },
      { mesh: 'm2', per_mesh: { compute: 2 } },
    ]);
    for (const text of ['', 'mesh1', 'mesh1 broker', 'Mesh broker=1', 'mesh1 broker=-1'])
      expect(parseLayout(text)).toBeNull();
  });
});

describe('charts', () => {
  const series = (service: string, history: [number, number, number][]): MetricSeries => ({
    service,
    mesh: 'm',
    node: `m.${service}.1`,
    instance: '',
    attributes: {},
    value: 0,
    history,
  });
  const metric = (list: MetricSeries[], monotonic: boolean, kind = monotonic ? 'sum' : 'gauge') => ({
    name: 'x',
    unit: '',
    kind,
    monotonic,
    description: '',
    series: list,
  });
  it('shows what grows as growth a second, and nothing across a restart', () => {
    expect(
      pointsOf(
        series('a', [
          [0, 10, 1],
          [1e6, 30, 1],
          [2e6, 5, 1],
          [3e6, 9, 1],
        ]),
        'sum',
        true,
      ),
    ).toEqual([
      [1e6, 20],
      [3e6, 4],
    ]);
    const idle = series('a', [
      [0, 10, 1],
      [10e6, 20, 1],
      [70e6, 30, 1],
    ]);
    expect(pointsOf(idle, 'sum', true), 'what stands still is kept once a minute').toEqual([
      [10e6, 1],
      [20e6, 0],
      [70e6, 1],
    ]);
  });
  it('shows of a histogram the mean of what came', () => {
    expect(
      pointsOf(
        series('a', [
          [0, 10, 2],
          [1e6, 40, 5],
          [2e6, 40, 5],
        ]),
        'histogram',
        false,
      ),
    ).toEqual([
      [0, 5],
      [1e6, 10],
    ]);
  });
  it('carries each series over its own interval, and leaves a gap where it is silent', () => {
    const samples = Array.from({ length: 12 }, (_, i): [number, number, number] => [i * 11e6 + 3e6, 7, 1]);
    const late = chartOf(metric([series('a', samples)], false), 'type', 10);
    expect(late.lines[0]?.values).toEqual(late.seconds.map(() => 7));
    const growing = samples.map(([at], i): [number, number, number] => [at, i * 110, 1]);
    const two = chartOf(metric([series('a', growing), series('a', growing)], true), 'type', 10);
    expect(new Set(two.lines[0]?.values)).toEqual(new Set([20]));
    const silent = chartOf(metric([series('a', [...samples.slice(0, 3), ...samples.slice(9)])], false), 'type', 10);
    expect(silent.lines[0]?.values).toContain(null);
    expect(silent.lines[0]?.values).not.toContain(0);
  });
  it('has a rate from the first point of a young counter', () => {
    const young = { ...series('a', [[15e6, 50, 1]]), start_unix_us: 5e6 };
    expect(pointsOf(young, 'sum', true)).toEqual([[15e6, 5]]);
    expect(pointsOf({ ...young, history: [[900e6, 50, 1]] }, 'sum', true)).toEqual([]);
  });
  it('keeps the lines that have collapsed or ended, among many that have not', () => {
    const line = (name: string, values: number[]): MetricSeries =>
      series(
        name,
        values.map((value, i) => [i * 10e6, value, 1]),
      );
    const steady = Array.from({ length: 20 }, (_, i) => line(`steady${i}`, Array<number>(12).fill(10 + i)));
    const all = [...steady, line('fell', [...Array<number>(11).fill(20), 0]), line('ended', [20, 20])];
    const names = chartOf(metric(all, false), 'type', 10).lines.map(({ name }) => name);
    expect(names).toEqual(expect.arrayContaining(['fell', 'ended', 'steady19', 'steady10']));
    expect(names).toHaveLength(12);
  });
  it('says small numbers with the digits that they need', () => {
    expect([0.01, 0.02].map((value) => tickText(value, 0.01))).toEqual(['0.01', '0.02']);
    expect([0, 5, 10].map((value) => tickText(value, 5))).toEqual(['0', '5', '10']);
    expect(readable('{core}')).toEqual({ unit: 'millicores', factor: 1000 });
    expect(readable('{message}').unit).toBe('messages');
  });
  it('takes the mean of gauges and the sum of rates', () => {
    const gauges = chartOf(
      metric([series('a', [[1e6, 2, 1]]), series('a', [[2e6, 4, 1]]), series('b', [[1e6, 9, 1]])], false),
      'type',
      10,
    );
    expect(gauges.seconds).toEqual([0]);
    expect(gauges.lines.map((line) => [line.name, line.values, line.members])).toEqual([
      ['a', [3], 2],
      ['b', [9], 1],
    ]);
    const rates = chartOf(
      metric(
        [
          series('a', [
            [0, 0, 1],
            [5e6, 10, 1],
          ]),
          series('b', [
            [0, 0, 1],
            [5e6, 20, 1],
          ]),
        ],
        true,
      ),
      'all',
      10,
    );
    expect(rates.lines[0]?.values).toEqual([6]);
  });
});

describe('the order of a table', () => {
  it('is one word of the address', () => {
    const columns = [{ key: 'size', name: 'Size', sort: (text: string) => text.length, cell: () => null }];
    expect(sortedRows(['bb', 'a', 'aa'], columns, 'size')).toEqual(['a', 'bb', 'aa']);
    expect(sortedRows(['a', 'bb', 'aa'], columns, '-size')).toEqual(['bb', 'aa', 'a']);
    expect(sortedRows(['bb', 'a'], columns, 'no such column')).toEqual(['bb', 'a']);
  });
});
