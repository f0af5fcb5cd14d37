import { describe, expect, it } from 'vitest';
import type { NodeRow } from '../src/core/contract';
import { adviceFor, listIn, withHosts } from '../src/pages/hostFacts';

describe('the page of hosts', () => {
  it('takes only plain values from the answer of a node', () => {
    const answer = { rows: [{ peer: { toString: 1 }, names: ['a'], deep: [[{}]], age: 1 }, null] };
    expect(listIn(answer, 'rows')).toEqual([{ names: ['a'], age: 1 }, {}]);
    expect(listIn({ rows: 7 }, 'rows')).toEqual([]);
  });

  it('names the host of an id, but not within a command', () => {
    const nodes = [{ id: 'abcdef0123ff', host: 'db', name: 'm.t.abcdef' } as NodeRow];
    expect(withHosts('keeper abcdef0123: purge --keeper abcdef0123', nodes)).toBe(
      'keeper db (abcdef0123): purge --keeper abcdef0123',
    );
  });

  it('has the advice of the manual', () => {
    expect(adviceFor('disk_full')).toMatch(/^Free space/);
  });
});
