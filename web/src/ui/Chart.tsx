// Lines over time. Each line has a colour and a dash of its own, and the table below says the same in numbers. Behind
// them a band for each fault that somebody did to the nodes, so that cause and effect are seen together.

import { useEffect, useRef } from 'react';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import type { ChartData } from '../pages/chartData';
import { clock, count, plural } from '../core/format';
import { href } from '../core/route';
import type { Step } from '../live/experiments';
import { useWorld } from '../live/hooks';
import { Link } from './Link';
import { useThemeKey } from './Shell';

// None of these is the colour of a state, of a relay or of a fault.
const COLOURS = ['--accent', '--series-teal', '--text', '--series-grey'];
const DASHES = [[], [8, 4], [2, 4]];

export function lineLook(i: number): { variable: string; dash: number[] } {
  return { variable: COLOURS[i % COLOURS.length] ?? '--accent', dash: DASHES[i % DASHES.length] ?? [] };
}

export function Swatch({ i }: { i: number }): React.JSX.Element {
  const { variable, dash } = lineLook(i);
  return (
    <svg className="swatch" width="26" height="8" aria-hidden="true">
      <line
        x1="0"
        x2="26"
        y1="4"
        y2="4"
        style={{ stroke: `var(${variable})` }}
        strokeWidth="2.5"
        strokeDasharray={dash.join(' ')}
      />
    </svg>
  );
}

// As many digits as the steps of the axis need.
export function tickText(value: number, step: number): string {
  if (Math.abs(value) >= 10_000) return count(value);
  return value.toFixed(Math.min(6, Math.max(0, -Math.floor(Math.log10(step || 1)))));
}

const LABEL_GAP = 8; // CSS pixels between two names of faults; one that has no room is left out.

function drawBands(plot: uPlot, faults: readonly Step[], colour: string): void {
  const { ctx, bbox } = plot;
  const ratio = window.devicePixelRatio || 1;
  const place = (unixMs: number): number =>
    Math.min(bbox.left + bbox.width, Math.max(bbox.left, plot.valToPos(unixMs / 1000, 'x', true)));
  let free = bbox.left;
  ctx.save();
  ctx.fillStyle = colour;
  ctx.font = `${11 * ratio}px sans-serif`;
  ctx.textAlign = 'left'; // The axes leave theirs.
  ctx.textBaseline = 'alphabetic';
  for (const { at, until, faults: names } of faults) {
    const from = place(at);
    ctx.globalAlpha = 0.2;
    ctx.fillRect(from, bbox.top, Math.max(2 * ratio, place(until ?? Infinity) - from), bbox.height);
    ctx.globalAlpha = 1;
    ctx.fillRect(from, bbox.top, ratio, bbox.height);
    const text = names.map((fault) => fault.split(' ')[0]).join(' + ');
    if (from < free) continue;
    const { width } = ctx.measureText(text);
    const start = Math.max(free, Math.min(from + 4 * ratio, bbox.left + bbox.width - width));
    ctx.fillText(text, start, bbox.top + 11 * ratio);
    free = start + width + LABEL_GAP * ratio;
  }
  ctx.restore();
}

// The same for whoever does not see it, and the way to each.
function Faults({ faults }: { faults: readonly Step[] }): React.JSX.Element | null {
  if (faults.length === 0) return null;
  return (
    <details className="faults">
      <summary>{plural(faults.length, 'fault')} in this time</summary>
      <ul>
        {faults.map((step) => (
          <li key={`${step.run} ${step.step}`}>
            <Link to={href('chaos', '', { run: String(step.run), at: String(step.at) })}>
              {clock(step.at)} {step.faults.join(' + ')}
            </Link>
          </li>
        ))}
      </ul>
    </details>
  );
}

export interface ChartProps {
  data: ChartData;
  limits?: ReadonlyMap<string, number>; // What a line may come to, by its name.
  hidden?: ReadonlySet<string>;
  unit: string;
  label: string;
  height?: number;
  onCursor?: (index: number | null) => void; // Of the point under the pointer.
  more?: string; // For whoever does not see it.
}

export function Chart({
  data,
  limits,
  hidden,
  unit,
  label,
  height = 300,
  onCursor,
  more = 'the table below says the same',
}: ChartProps): React.JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const drawn = useRef<uPlot | null>(null);
  const told = useRef(onCursor);
  told.current = onCursor;
  const theme = useThemeKey();
  const { experiments } = useWorld();
  const first = (data.seconds[0] ?? 0) * 1000;
  const faults = experiments.between(first, Infinity); // Those after the last value are drawn at the right edge.
  const bands = useRef(faults);
  bands.current = faults;
  const limited = data.lines.flatMap(({ name }, i) => {
    const limit = limits?.get(name);
    return limit === undefined ? [] : [{ name, i, limit }];
  });
  const values: uPlot.AlignedData = [
    data.seconds,
    ...data.lines.map((line) => line.values),
    ...limited.map(({ limit }) => data.seconds.map(() => limit)),
  ];
  const newest = useRef(values);
  newest.current = values;
  // What the plot is made of: new values alone do not make it anew, so that the cursor and a zoom stay.
  const shape = JSON.stringify([
    data.lines.map(({ name }) => name),
    limited.map(({ name }) => name),
    [...(hidden ?? [])],
  ]);
  useEffect(() => {
    const parent = box.current;
    if (!parent) return undefined;
    const style = getComputedStyle(document.documentElement);
    const colour = (name: string): string => style.getPropertyValue(name).trim();
    const axis = {
      stroke: colour('--muted'),
      grid: { stroke: colour('--line'), width: 1 },
      ticks: { stroke: colour('--line') },
    };
    const plot = new uPlot(
      {
        width: parent.clientWidth,
        height,
        legend: { show: false },
        cursor: { y: false },
        scales: { y: { range: (_, low, high) => [Math.min(0, low ?? 0), (high ?? 0) <= 0 ? 1 : (high ?? 0) * 1.05] } },
        hooks: {
          drawClear: [(drawing) => drawBands(drawing, bands.current, colour('--fault'))],
          setCursor: [({ cursor }) => told.current?.(cursor.idx ?? null)],
        },
        axes: [
          {
            ...axis,
            values: (_, ticks) =>
              ticks.map((tick) => clock(tick * 1000).slice(0, (ticks[1] ?? 0) - (ticks[0] ?? 0) < 60 ? 8 : 5)),
          },
          {
            ...axis,
            size: 64,
            values: (_, ticks) => ticks.map((value) => tickText(value, (ticks[1] ?? 1) - (ticks[0] ?? 0))),
          },
        ],
        series: [
          {},
          ...data.lines.map((line, i) => {
            const { variable, dash } = lineLook(i);
            return { label: line.name, show: !hidden?.has(line.name), stroke: colour(variable), width: 1.8, dash };
          }),
          ...limited.map(({ name, i }) => ({
            label: `${name}: budget`,
            show: !hidden?.has(name),
            stroke: colour(lineLook(i).variable),
            width: 1,
            dash: [3, 3],
            points: { show: false },
          })),
        ],
      },
      newest.current,
      parent,
    );
    drawn.current = plot;
    const watcher = new ResizeObserver(() => plot.setSize({ width: parent.clientWidth, height }));
    watcher.observe(parent);
    return () => {
      watcher.disconnect();
      drawn.current = null;
      plot.destroy();
    };
  }, [shape, theme, height]);
  useEffect(() => drawn.current?.setData(newest.current), [data, limits]);
  // A full redraw() would set the time scale to what it is now, which is nothing until a new plot has been drawn once.
  useEffect(() => drawn.current?.redraw(false), [experiments.revision]);
  return (
    <>
      <div
        className="chart-plot"
        style={{ minHeight: height }}
        ref={box}
        role="img"
        aria-label={`${label}${unit === '' ? '' : `, in ${unit}`}; ${more}`}
      />
      <Faults faults={faults} />
    </>
  );
}
