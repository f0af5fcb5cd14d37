// Samples of messages, for whoever shows some.

import { useMemo } from 'react';
import type { MessageSample } from '../core/contract';
import { useFetched } from './fetched';
import { useWorld } from './hooks';

export const messageKey = (m: MessageSample): string =>
  `${m.seq ?? ''} ${m.unix_ms} ${m.trace_id} ${m.from} ${m.to} ${m.latency_us}`;

// The samples that the server has kept and those that came since, newest first.
export function useMessages(): { messages: MessageSample[]; error: string | null } {
  const store = useWorld();
  const stored = useFetched<{ messages: MessageSample[] }>('/api/messages?limit=500', 10_000);
  const messages = useMemo(() => {
    const seen = new Map<string, MessageSample>();
    for (const each of [...store.messages, ...(stored.data?.messages ?? [])]) seen.set(messageKey(each), each);
    return [...seen.values()].sort((a, b) => b.unix_ms - a.unix_ms).slice(0, 1000);
  }, [store.messages, stored.data]);
  return { messages, error: stored.error };
}

const LATELY_MS = 60_000;
const SLOW_TIMES_MEDIAN = 20;
const SLOW_US_MIN = 25_000;
const ODD_MIN = 5; // Fewer are chance, and so is a smaller share.
const ODD_SHARE_MIN = 0.03;

export interface Odd {
  of: number; // Messages of the last minute.
  slow: number; // Far slower than most to the same name: a handler may be slow by design.
  failed: number;
  longest_us: number;
  mostly: string; // The id of the node to which most of these went, or the name if they reached none.
}

// Whether so many traced messages of the last minute failed or were slow that it is worth a look.
export function oddMessages(messages: readonly MessageSample[], nowMs: number): Odd | null {
  const lately = messages.filter((message) => nowMs - message.unix_ms <= LATELY_MS);
  const failed = lately.filter((message) => message.outcome !== 'acknowledged');
  const slow = groupsOf(
    lately.filter((message) => message.outcome === 'acknowledged'),
    ({ name }) => name,
  ).flatMap((group) => {
    const median = group.map((message) => message.latency_us).sort((a, b) => a - b)[group.length >> 1] ?? 0;
    return group.filter((message) => message.latency_us > Math.max(SLOW_US_MIN, SLOW_TIMES_MEDIAN * median));
  });
  const odd = [...slow, ...failed];
  if (odd.length < Math.max(ODD_MIN, ODD_SHARE_MIN * lately.length)) return null;
  const most = groupsOf(odd, ({ to, name }) => to || name).sort((a, b) => b.length - a.length)[0]?.[0];
  const longest = Math.max(0, ...slow.map((message) => message.latency_us));
  return {
    of: lately.length,
    slow: slow.length,
    failed: failed.length,
    longest_us: longest,
    mostly: most?.to || most?.name || '',
  };
}

function groupsOf(messages: MessageSample[], keyOf: (message: MessageSample) => string): MessageSample[][] {
  const groups = new Map<string, MessageSample[]>();
  for (const message of messages) groups.get(keyOf(message))?.push(message) ?? groups.set(keyOf(message), [message]);
  return [...groups.values()];
}
