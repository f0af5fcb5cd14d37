// A trace in one sentence, the time that its calls spent between two nodes, and the marks of its ruler.

import type { Span, Trace } from '../core/contract';
import { bytes, nanoseconds, someOf } from '../core/format';
import { endOf, rowsOf } from './waterfall';

export interface Crossing {
  caller: Span;
  called: Span;
  ns: number; // What the caller waited beyond the work of the called: the network, and queues at both ends.
  // As the clocks of the two have it. Empty if these disagree so much that the answer is not within the call.
  pieces: { from_ns: number; length_ns: number }[];
}

// Of each call that exactly one other node answered.
export function crossingsOf(spans: readonly Span[]): Crossing[] {
  const answers = new Map<string, Span[]>();
  for (const span of spans)
    if (span.kind === 'server') answers.set(span.parent_span_id, [...(answers.get(span.parent_span_id) ?? []), span]);
  return spans.flatMap((caller) => {
    const [called, ...more] = answers.get(caller.span_id) ?? [];
    if (
      caller.kind !== 'client' ||
      !called ||
      more.length > 0 ||
      called.node === caller.node ||
      called.duration_ns > caller.duration_ns
    )
      return [];
    // What the caller did by itself first, such as finding the name, is not the network's.
    const own = spans.filter((span) => span.parent_span_id === caller.span_id && span.node === caller.node);
    const latest = endOf(caller) - called.duration_ns;
    const first = Math.min(...own.map(endOf));
    const begin = first <= latest ? Math.max(caller.offset_ns, first) : caller.offset_ns;
    const ns = latest - begin;
    const there = called.offset_ns - begin;
    const pieces = [
      { from_ns: begin, length_ns: there },
      { from_ns: endOf(called), length_ns: ns - there },
    ];
    return { caller, called, ns, pieces: there >= 0 && there <= ns ? pieces : [] };
  });
}

const SLOW_NS = 20e6;

// The crossing that took most of a slow trace's time.
export function slowCrossingOf({ spans, duration_ns }: Pick<Trace, 'spans' | 'duration_ns'>): Crossing | undefined {
  return crossingsOf(spans).find(({ ns }) => ns >= SLOW_NS && 2 * ns > duration_ns);
}

function attribute(span: Span, name: string): string {
  const value = span.attributes?.[name];
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}

function deliveryText(root: Span, spans: readonly Span[]): string {
  const [name, size, path, attempts, outcome] = ['name', 'size_bytes', 'path', 'attempts', 'outcome'].map((key) =>
    attribute(root, key),
  );
  const handlers = spans.filter((span) => span.parent_span_id === root.span_id && span.name === 'mesh.deliver.handle');
  const way = path?.startsWith('relay ') ? `, through the ${path}` : path?.startsWith('direct') ? ', directly' : '';
  const handled =
    handlers.length > 0
      ? `${someOf([...new Set(handlers.map(({ node }) => node))])} handled it`
      : 'No node has reported that it handled it';
  const ending =
    outcome === 'acknowledged'
      ? 'was acknowledged'
      : `ended as “${(outcome || root.status_text || 'unknown').replaceAll('_', ' ')}”`;
  const tries = Number(attempts) > 1 ? ` and ${attempts} attempts` : '';
  return `${root.node} sent ${size ? bytes(Number(size)) : 'a message'} to ${name || 'a node'}${way}. ${handled}, and it ${ending} after ${nanoseconds(root.duration_ns)}${tries}.`;
}

export function storyOf({ spans, duration_ns }: Pick<Trace, 'spans' | 'duration_ns'>): string {
  const root = rowsOf(spans)[0]?.span;
  if (!root) return 'This trace has no span.';
  if (root.name === 'mesh.deliver') return deliveryText(root, spans);
  const others = [...new Set(spans.map(({ node }) => node))].filter((node) => node !== root.node);
  const failed = spans.find((span) => span.status === 'error');
  const began = `${root.node} ran ${root.name}${others.length > 0 ? `, with ${someOf(others)}` : ''}.`;
  if (failed) return `${began} ${failed.name} failed at ${failed.node}: ${failed.status_text || 'no reason is given'}.`;
  if (root.parent_span_id !== '')
    return `${began} The span that began this trace has not come, so its outcome is not known.`;
  return `${began} It ended without an error after ${nanoseconds(duration_ns)}.`;
}

// Round moments from 0 to `whole`, at most `most` steps.
export function ticksOf(whole: number, most = 5): number[] {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, whole / most)));
  const step = power * ([1, 2, 5].find((factor) => factor * power * most >= whole) ?? 10);
  return Array.from({ length: Math.floor(whole / step) + 1 }, (_, i) => i * step);
}
