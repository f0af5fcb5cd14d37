// Messages that applications send and take, a second and by node: from the metrics that nodes export, which count all of
// them. Traces are a sample only.

import { useMemo } from 'react';
import { withParameters } from '../../core/api';
import type { Metric, MetricSeries } from '../../core/contract';
import { useFetched } from '../../live/fetched';
import { rateSinceStart } from '../../pages/chartData';

const EVERY_MS = 10_000;
const SINCE_S = 150; // The store keeps a value that stays the same once a minute.
const OVER_US = 30e6;

export interface MessageRates {
  in: number | undefined;
  out: number | undefined;
}

// By the id of the node, over the last half minute that is told of. A counter that went back says nothing.
export function ratesOf(all: MetricSeries[]): Map<string, number> {
  const out = new Map<string, number>();
  for (const series of all) {
    const { instance, history, value, unix_us: now = 0 } = series;
    const [then, before] = history.findLast(([at]) => now - at >= OVER_US) ?? history[0] ?? [now, value];
    const rate = now > then ? ((value - before) * 1e6) / (now - then) : rateSinceStart(series, [now, value]);
    if (rate !== undefined && rate >= 0) out.set(instance, (out.get(instance) ?? 0) + rate);
  }
  return out;
}

// `mesh` is empty for all meshes, and null where nothing is to be asked.
export function useMessageRates(mesh: string | null): (id: string) => MessageRates {
  const useSeries = (name: string): MetricSeries[] | undefined => {
    const { data, error } = useFetched<Metric>(
      mesh === null ? null : withParameters(`/api/metrics/${name}`, { since_s: SINCE_S, mesh }),
      EVERY_MS,
    );
    return mesh === null || error ? undefined : data?.series;
  };
  const [taken, sent] = [useSeries('mesh.deliver.taken'), useSeries('mesh.deliver.messages')];
  return useMemo(() => {
    const [into, outOf] = [
      ratesOf(taken?.filter((each) => each.attributes?.['step'] === 'accepted') ?? []),
      ratesOf(sent ?? []),
    ];
    return (id) => ({ in: into.get(id), out: outOf.get(id) });
  }, [taken, sent]);
}
