// What a node said lately, for sparklines, charts and rates: since some minutes before this page was opened, and bounded
// a node. A point is of the time at which the node said it, not at which the word came here.

import type { Histories, NodeRow } from '../core/contract';

export const POINTS_MAX = 60;
const SAME_WORD_MS = 500; // Ages are told in whole milliseconds, and words take a while: one word may come twice.
const RATE_OVER_MS = 30_000;
const RATE_KNOWN_MS = 120_000; // What is older says nothing of now: a node speaks at least once a minute.

export interface Point {
  at: number; // performance.now()
  cpu: number; // millicores
  memory: number; // KiB
  messages: number; // sent and received, ever
  sent: number;
}

export class History {
  private readonly points = new Map<string, Point[]>();

  add(row: NodeRow, received: number): void {
    if (!Number.isFinite(row.messages_sent)) return; // Of the past this is not kept.
    this.put(row.id, {
      at: received - row.age_ms,
      cpu: row.cpu_millicores,
      memory: row.memory_kib,
      messages: row.messages_sent + row.messages_received,
      sent: row.messages_sent,
    });
  }

  // What the server remembers; `unixAtZero` is the server's time when performance.now() was zero.
  fill(histories: Histories, unixAtZero: number): void {
    for (const { id, points } of histories.nodes) {
      const newer = this.points.get(id) ?? [];
      this.points.delete(id);
      for (const [unixMs, cpu, memory, messages, sent = NaN] of points)
        this.put(id, { at: unixMs - unixAtZero, cpu, memory, messages, sent });
      for (const point of newer) this.put(id, point);
    }
  }

  private put(id: string, point: Point): void {
    const list = this.points.get(id);
    if (!list) {
      this.points.set(id, [point]);
      return;
    }
    const last = list[list.length - 1];
    if (last && point.at - last.at < SAME_WORD_MS) return;
    list.push(point);
    if (list.length > POINTS_MAX) list.shift();
  }

  clear(): void {
    this.points.clear();
  }

  forget(id: string): void {
    this.points.delete(id);
  }

  of(id: string): readonly Point[] {
    return this.points.get(id) ?? [];
  }

  // Messages a second over the last half minute that is told of; null while that is not known. A counter that went back
  // is a new incarnation of the node.
  rate(id: string, what: 'messages' | 'sent' = 'messages', now = performance.now()): number | null {
    const list = this.of(id);
    const last = list[list.length - 1];
    if (!last || now - last.at > RATE_KNOWN_MS) return null;
    let first: Point | undefined;
    for (let i = list.length - 2; i >= 0; i -= 1) {
      const point = list[i];
      if (!point || point.messages > (first ?? last).messages) break;
      first = point;
      if (last.at - point.at >= RATE_OVER_MS) break;
    }
    return first ? ((last[what] - first[what]) * 1000) / (last.at - first.at) : null;
  }
}
