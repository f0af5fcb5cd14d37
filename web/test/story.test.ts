import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Span } from '../src/core/contract';
import { crossingsOf, slowCrossingOf, storyOf, ticksOf } from '../src/traces/story';

const span = (more: Partial<Span>): Span =>
  ({
    span_id: '1',
    parent_span_id: '',
    status: 'ok',
    status_text: '',
    offset_ns: 0,
    attributes: null,
    ...more,
  }) as Span;
const attributes = { name: 'm.broker', size_bytes: 200, outcome: 'acknowledged', path: 'relay http://r/', attempts: 1 };
const sent = span({ name: 'mesh.deliver', kind: 'client', node: 'A', duration_ns: 5e6, attributes });
const handled = span({
  span_id: '2',
  parent_span_id: '1',
  name: 'mesh.deliver.handle',
  kind: 'server',
  node: 'B',
  offset_ns: 1e6,
  duration_ns: 3e6,
});

describe('the story of a trace', () => {
  it('says from whom to whom, by which path, and how it ended', () => {
    expect(storyOf({ spans: [handled, sent], duration_ns: 5e6 })).toBe(
      'A sent 200 B to m.broker, through the relay http://r/. B handled it, and it was acknowledged after 5.0 ms.',
    );
    const lost = { ...sent, attributes: { name: 'm.broker', outcome: 'in_doubt', attempts: 3 } };
    expect(storyOf({ spans: [lost], duration_ns: 5e6 })).toMatch(
      /No node has reported .* “in doubt” after 5.0 ms and 3 attempts/,
    );
  });

  it('does not call a trace well whose beginning is missing', () => {
    expect(storyOf({ spans: [handled], duration_ns: 3e6 })).toMatch(/outcome is not known/);
  });
});

describe('time on the network', () => {
  it('is what the caller waited beyond the work, whatever the clocks say', () => {
    expect(crossingsOf([sent, handled])[0]).toMatchObject({
      ns: 2e6,
      pieces: [{ length_ns: 1e6 }, { from_ns: 4e6, length_ns: 1e6 }],
    });
    expect(crossingsOf([sent, { ...handled, offset_ns: 60e9 }])[0]).toMatchObject({ ns: 2e6, pieces: [] });
  });

  it('is blamed only if it is long, and most of the trace', () => {
    const slow = { ...sent, duration_ns: 90e6 };
    expect(slowCrossingOf({ spans: [slow, handled], duration_ns: 90e6 })?.called.node).toBe('B');
    expect(slowCrossingOf({ spans: [slow, { ...handled, duration_ns: 60e6 }], duration_ns: 90e6 })).toBeUndefined();
    expect(slowCrossingOf({ spans: [sent, { ...handled, duration_ns: 1e6 }], duration_ns: 5e6 })).toBeUndefined();
  });

  it('leaves out what the caller did first', () => {
    const resolved = span({ span_id: '4', parent_span_id: '1', kind: 'client', node: 'A', duration_ns: 0.5e6 });
    expect(crossingsOf([sent, resolved, handled])).toMatchObject([{ ns: 1.5e6, pieces: [{ from_ns: 0.5e6 }, {}] }]);
  });

  it('is not guessed where two answered, or the caller did not wait', () => {
    expect(crossingsOf([sent, handled, { ...handled, span_id: '3' }])).toEqual([]);
    expect(crossingsOf([sent, { ...handled, duration_ns: 9e6 }])).toEqual([]);
  });
});

describe('a ruler', () => {
  it('has few marks, all within the trace', () => {
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 1e13 }), (whole) => {
        const ticks = ticksOf(whole);
        return ticks.length >= 2 && ticks.length <= 6 && ticks.every((tick) => tick <= whole);
      }),
    );
  });
});
