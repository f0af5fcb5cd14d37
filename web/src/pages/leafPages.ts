// Merges a page of the leaves that a node has seen with a page of those that are attached. Both are ordered by id.

export interface KnownPage {
  members: { id: string; name: string; host: string; state: Leaf['state']; last_seen_unix_s: number }[];
  next: string | null;
}
export interface AttachedPage {
  leaves: { id: string; name: string; host: string; parent: string; quiet_ms: number }[];
  next: string | null;
  is_complete: boolean;
}
export interface Leaf {
  id: string;
  name: string;
  host: string;
  state: 'present' | 'away' | 'removed' | 'unknown';
  parent: string;
  seenMs: number;
}

// The result ends where the first of the two pages does, because beyond that one of them says nothing.
export function mergePages(
  known: KnownPage | undefined,
  attached: AttachedPage,
  nowMs: number,
): { rows: Leaf[]; next: string | null } {
  const next = [known?.next, attached.next].filter((id) => typeof id === 'string').sort()[0] ?? null;
  const rows = new Map<string, Leaf>();
  for (const { id, name, host, state, last_seen_unix_s } of known?.members ?? []) {
    const isAway = state === 'unknown' && attached.is_complete;
    rows.set(id, { id, name, host, state: isAway ? 'away' : state, parent: '', seenMs: last_seen_unix_s * 1000 });
  }
  for (const { id, name, host, parent, quiet_ms } of attached.leaves) {
    rows.set(id, { id, name, host, state: 'present', parent, seenMs: nowMs - quiet_ms });
  }
  return { rows: [...rows.values()].filter(({ id }) => next === null || id <= next), next };
}
