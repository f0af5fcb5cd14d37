// Series of a metric, grouped and on one axis of time, as the chart wants them.

import type { Metric, MetricSeries } from '../core/contract';

export type By = 'node' | 'type' | 'mesh' | 'all';
export const LINES_MAX = 12;

export interface Line {
  name: string;
  values: (number | null)[];
  last: number | null;
  members: number;
}

export interface ChartData {
  seconds: number[];
  lines: Line[];
  more: number; // Groups that are not drawn.
}

function keyOf(series: MetricSeries, by: By): string {
  const attributes = Object.entries(series.attributes ?? {})
    .map(([key, value]) => `${key}=${String(value)}`)
    .join(' ');
  const who =
    by === 'node'
      ? series.node || series.instance.slice(0, 10)
      : by === 'type'
        ? series.service
        : by === 'mesh'
          ? series.mesh
          : 'all';
  return attributes === '' ? who : `${who} ${attributes}`;
}

const CARRIED = 2.5; // Times its own interval: as long a series is taken to say what it said last,
const SAME_US = 65e6; // and so long in any case: the store keeps a point that says the same as the last once a minute.

// A counter is zero at its start, so the first point of a young one is enough for a rate.
export function rateSinceStart(
  { start_unix_us: start = 0 }: MetricSeries,
  [at, value]: readonly [number, number, ...number[]],
): number | undefined {
  return start > 0 && at > start && at - start <= SAME_US ? (value * 1e6) / (at - start) : undefined;
}

// Points as [µs, value]; of what only grows, its growth a second. Where it went back a new incarnation began: nothing is said
// of that step.
export function pointsOf(series: MetricSeries, kind: string, monotonic: boolean): [number, number][] {
  const history = [...series.history];
  const kept = history[history.length - 1];
  if (series.unix_us !== undefined && series.unix_us > (kept?.[0] ?? 0))
    history.push([series.unix_us, series.value, series.count ?? kept?.[2] ?? 0]);
  const out: [number, number][] = [];
  const usual = Math.min(
    ...history
      .slice(1)
      .map(([at], i) => at - (history[i]?.[0] ?? at))
      .filter((gap) => gap > 0),
  );
  for (let i = 0; i < history.length; i += 1) {
    const point = history[i];
    if (!point) continue;
    const [at, value, count] = point;
    if (kind === 'histogram' && !monotonic) {
      const before = history[i - 1];
      const fresh = before ? count - before[2] : count;
      const sum = before ? value - before[1] : value;
      if (fresh > 0 && sum >= 0) out.push([at, sum / fresh]);
      else if (before === undefined && count > 0) out.push([at, value / count]);
    } else if (!monotonic) {
      out.push([at, value]);
    } else {
      const before = history[i - 1];
      const first = before ? undefined : rateSinceStart(series, point);
      if (first !== undefined) out.push([at, first]);
      if (!before || at <= before[0] || value < before[1]) continue;
      const [gap, grown] = [at - before[0], value - before[1]];
      // A value that stays is kept once a minute: it stood still until the last interval.
      const stood = usual > 0 && gap > usual * 1.5 && gap <= SAME_US;
      if (stood) out.push([before[0] + usual, 0]);
      out.push([at, (grown * 1e6) / (stood && grown > 0 ? usual : gap)]);
    }
  }
  return out;
}

// From one sample to the next, as a rule; 0 where there is only one.
function intervalOf(points: readonly [number, number][]): number {
  const gaps = points.slice(1).map(([at], i) => at - (points[i]?.[0] ?? at));
  return gaps.sort((a, b) => a - b)[Math.floor(gaps.length / 2)] ?? 0;
}

// What a series says at the end of each step; null where its last word is too old, which is a gap and no zero.
function carried(points: readonly [number, number][], seconds: readonly number[], stepS: number): (number | null)[] {
  const longest = Math.max(stepS * 1e6, intervalOf(points) * CARRIED, SAME_US);
  let next = 0;
  return seconds.map((second) => {
    const end = (second + stepS) * 1e6;
    while ((points[next]?.[0] ?? Infinity) < end) next += 1;
    const last = points[next - 1];
    return last && end - last[0] <= longest ? last[1] : null;
  });
}

// How far a line is below its own mean, if it has fallen to less than half of that or has ended.
function fallOf({ values, last }: Line): number {
  const known = values.filter((value) => value !== null);
  const mean = known.reduce((a, b) => a + b, 0) / known.length;
  return (last ?? 0) < mean / 2 ? mean - (last ?? 0) : 0;
}

// The highest lines. Up to half of the places go to those that have collapsed, since they are often what one looks for.
function chosen(lines: readonly Line[], most: number): Line[] {
  const fallen = lines
    .map((line) => ({ line, fall: fallOf(line) }))
    .filter(({ fall }) => fall > 0)
    .sort((a, b) => b.fall - a.fall)
    .slice(0, most / 2);
  const highest = [...lines].sort(
    (a, b) => (b.last ?? -Infinity) - (a.last ?? -Infinity) || (a.name < b.name ? -1 : 1),
  );
  return [...new Set([...fallen.map(({ line }) => line), ...highest])].slice(0, most);
}

export interface ChartOptions {
  type?: string;
  most?: number; // Lines.
  fromS?: number; // The axis begins here at the latest, also if the values begin later.
}

// Of a group: what grows is added up, of what does not the mean is taken.
export function chartOf(
  metric: Metric,
  by: By,
  stepS: number,
  { type = '', most = LINES_MAX, fromS = Infinity }: ChartOptions = {},
): ChartData {
  const groups = new Map<string, [number, number][][]>();
  let [first, last] = [fromS * 1e6, -Infinity];
  for (const series of metric.series) {
    if (type !== '' && series.service !== type) continue;
    const points = pointsOf(series, metric.kind, metric.monotonic);
    if (points.length === 0) continue;
    const key = keyOf(series, by);
    groups.set(key, [...(groups.get(key) ?? []), points]);
    first = Math.min(first, points[0]?.[0] ?? first);
    last = Math.max(last, points[points.length - 1]?.[0] ?? last);
  }
  const seconds: number[] = [];
  for (let at = Math.floor(first / 1e6 / stepS) * stepS; at * 1e6 <= last; at += stepS) seconds.push(at);
  const lines = [...groups].map(([name, members]) => {
    const told = members.map((points) => carried(points, seconds, stepS));
    const values = seconds.map((_, i) => {
      const here = told.map((each) => each[i] ?? null).filter((value) => value !== null);
      const sum = here.reduce((a, b) => a + b, 0);
      return here.length === 0 ? null : metric.monotonic ? sum : sum / here.length;
    });
    return { name, members: members.length, values, last: values[values.length - 1] ?? null };
  });
  // By name, so that each keeps its place and its colour while values change.
  const drawn = chosen(lines, most).sort((a, b) => (a.name < b.name ? -1 : 1));
  return { seconds, lines: drawn, more: Math.max(0, lines.length - most) };
}

// A unit of OpenTelemetry (UCUM) as people read it, and how many of it one is.
export function readable(unit: string): { unit: string; factor: number } {
  if (unit === '{core}') return { unit: 'millicores', factor: 1000 };
  if (unit === 'GBy') return { unit: 'MiB', factor: 1e9 / 1048576 };
  if (unit === 'By') return { unit: 'KiB', factor: 1 / 1024 };
  if (unit === '1') return { unit: '', factor: 1 };
  return { unit: unit.replace(/^\{(.*)\}$/, '$1s'), factor: 1 };
}

export function scaled(data: ChartData, factor: number): ChartData {
  const scale = (value: number | null): number | null => (value === null ? null : value * factor);
  const lines = data.lines.map((line) => ({ ...line, values: line.values.map(scale), last: scale(line.last) }));
  return { ...data, lines };
}

// What a metric may come to, where another one says it.
export const LIMIT_OF: Record<string, string> = {
  'mesh.node.cpu_used_cores': 'mesh.node.cpu_budget_cores',
  'mesh.node.ram_used_gb': 'mesh.node.ram_budget_gb',
};
