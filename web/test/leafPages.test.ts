import { expect, test } from 'vitest';
import { mergePages, type AttachedPage, type KnownPage } from '../src/pages/leafPages';

const known = (ids: string[], next: string | null): KnownPage => ({
  members: ids.map((id) => ({ id, name: id, host: '', state: 'unknown', last_seen_unix_s: 1 })),
  next,
});
const attached = (ids: string[], next: string | null, is_complete = true): AttachedPage => ({
  leaves: ids.map((id) => ({ id, name: id, host: '', parent: 'hub', quiet_ms: 500 })),
  next,
  is_complete,
});

test('a leaf that no parent has is away, unless a parent has not answered', () => {
  const states = (page: AttachedPage): unknown =>
    mergePages(known(['a', 'b'], null), page, 9000).rows.map((row) => [row.id, row.state, row.seenMs]);
  expect(states(attached(['b'], null))).toEqual([
    ['a', 'away', 1000],
    ['b', 'present', 8500],
  ]);
  expect(states(attached([], null, false))).toEqual([
    ['a', 'unknown', 1000],
    ['b', 'unknown', 1000],
  ]);
});

test('the merged page ends with the shorter one', () => {
  const page = mergePages(known(['a', 'd'], 'd'), attached(['b', 'c'], 'c'), 0);
  expect([page.rows.map((row) => row.id), page.next]).toEqual([['a', 'b', 'c'], 'c']);
});
