// Why a node is as it is: what another node that runs here knows of it, and what it said of its load lately.

import { useMemo } from 'react';
import type { Why } from '../core/contract';
import { age, duration } from '../core/format';
import { href } from '../core/route';
import type { HeldNode, WorldStore } from '../live/store';
import { Chart } from '../ui/Chart';
import { Link } from '../ui/Link';
import type { ChartData } from './chartData';

const EVENTS_SHOWN = 12;

export function Story({ row, why, loading }: { row: HeldNode; why: Why | null; loading: boolean }): React.JSX.Element {
  return (
    <section className="whole">
      <h2>What happened {why?.by && <small>as {why.by} tells it</small>}</h2>
      {row.issue && row.ended === null && (
        <p className="said">
          <b>{row.issue}</b>
        </p>
      )}
      {row.ended !== null && <p className="said">Its process ended: {row.ended}.</p>}
      {why?.verdict && (
        <p className="said">
          {why.by} says: {why.verdict}.
        </p>
      )}
      {why && (
        <p className="note">
          This says nothing about the path from any other node.{' '}
          <Link to={href('paths', '', { to: row.name })}>Ping it from a node of your choice</Link>
        </p>
      )}
      {row.state === 'suspected' && why?.by && (
        <p className="note">Each node judges for itself: one may have declared it dead while others only suspect it.</p>
      )}
      {!why && (
        <p>{loading ? 'Asking a neighbour…' : 'No other node of its mesh answers, so nobody can be asked about it.'}</p>
      )}
      {why && <Events why={why} />}
    </section>
  );
}

export function Events({ why }: { why: Why }): React.JSX.Element | null {
  const events = [...(why.events ?? [])].reverse();
  if (events.length === 0) return null;
  return (
    <ol className="story">
      {events.slice(0, EVENTS_SHOWN).map((event, i) => (
        <li key={i}>
          <span className="since">{age(event.ago_ms)} ago</span>
          <span className="said">
            {event.text}
            {event.who.length > 0 && <small> by {event.who.join(', ')}</small>}
            {(event.times ?? 1) > 1 && (
              <small>
                {' '}
                {event.times} times in {duration((event.first_ago_ms ?? event.ago_ms) - event.ago_ms)}
              </small>
            )}
          </span>
        </li>
      ))}
    </ol>
  );
}

interface Drawn {
  title: string;
  unit: string;
  value: number | null;
  budget: number;
  limits: ReadonlyMap<string, number>;
  data: ChartData;
}

export function Loads({ row, store }: { row: HeldNode; store: WorldStore }): React.JSX.Element {
  const points = store.history.of(row.id);
  const newest = points[points.length - 1]?.at;
  const charts = useMemo((): Drawn[] => {
    const zero = Date.now() + store.clockAheadMs - performance.now();
    const seconds = points.map((point) => (zero + point.at) / 1000);
    const drawn = (title: string, unit: string, budget: number, values: (number | null)[]): Drawn => {
      const value = values[values.length - 1] ?? null;
      const limits = new Map(budget > 0 ? [[title, budget]] : []);
      return {
        title,
        unit,
        value,
        budget,
        limits,
        data: { seconds, lines: [{ name: title, values, last: value, members: 1 }], more: 0 },
      };
    };
    const rates = points.map((point, i) => {
      const before = points[i - 1];
      return before && point.messages >= before.messages
        ? ((point.messages - before.messages) * 1000) / (point.at - before.at)
        : null;
    });
    return [
      drawn(
        'CPU',
        'millicores',
        row.cpu_budget_millicores,
        points.map((point) => point.cpu),
      ),
      drawn(
        'Memory',
        'MiB',
        row.memory_budget_kib / 1024,
        points.map((point) => point.memory / 1024),
      ),
      drawn('Gossip', 'messages/s', 0, rates),
    ];
  }, [newest, points.length, row.cpu_budget_millicores, row.memory_budget_kib]);
  return (
    <section className="whole">
      <h2>
        Load <small>as it reported {age(store.ageOf(row))} ago; dashed: its budget</small>
      </h2>
      {points.length < 2 ? (
        <p>It has reported its load only once so far.</p>
      ) : (
        <div className="loads">
          {charts.map(({ title, unit, value, budget, limits, data }) => (
            <div key={title}>
              <b>{title}</b>{' '}
              <small>
                {value === null ? 'unknown' : `${value < 10 ? value.toFixed(1) : Math.round(value)} ${unit}`}
                {budget > 0 && ` of ${Math.round(budget)}`}
              </small>
              <Chart
                data={data}
                limits={limits}
                unit={unit}
                label={`${title} of ${row.name}`}
                height={150}
                more={value === null ? 'unknown now' : `${Math.round(value * 10) / 10} now`}
              />
            </div>
          ))}
        </div>
      )}
    </section>
  );
}
