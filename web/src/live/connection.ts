// The stream of changes: /api/world once, then /api/live from its version on.
//
// 1. What comes between two frames is applied together, and drawn once.
// 2. `Last-Event-ID` is the browser's own work while it reconnects by itself; when we open a new stream, `after` says
//    the same.
// 3. `reset` means that our version is too old: the world is asked for anew.
// 4. A connection that is down is said so, with since when; what is shown meanwhile stays, as stale. The server beats every
//    2 s whatever else it says: one that says nothing for SILENT_MAX_MS hangs, though its connection may stand.
// 5. EventSource sends no header: over HTTPS the token is given for a session's cookie first.
// 6. A hidden page gets no frames, so it applies what came once a second.
// 7. It is live once the stream has told what changed since the world was loaded, and no sooner. What comes after a long
//    silence may have waited for a page that slept, so it is not believed: all is loaded anew.
// 8. So it is if a beat is SILENT_MAX_MS later than the earliest one: the network is too slow for the stream.

import type {
  Delta,
  ExperimentNews,
  Experiments,
  Histories,
  MessageSample,
  TimelineEvent,
  World,
} from '../core/contract';
import { getJson, messageOf, openSession } from '../core/api';
import type { WorldStore } from './store';

export type LinkState = { kind: 'connecting' } | { kind: 'live' } | { kind: 'stale'; sinceMs: number; why: string };

const RETRY_FIRST_MS = 500;
const RETRY_MAX_MS = 8000;
export const SILENT_MAX_MS = 7000;
export const LINKS_MAX = 8000; // Some 2,500 nodes. Of more, the overlay is left out (overlay.ts).
const RESETS_MAX = 2; // In a row. After so many, the page is too slow for its fabric.
const PATIENCE = 4; // Times the pause before a try, which is added to its time.
const HISTORY_SLICE = 500; // Nodes.
const HISTORY_AFTER_MS = 700;
const CLOCK_STEP_MS = 1000;

function listOf<T>(data: string, member: string): T[] {
  const parsed = JSON.parse(data) as unknown;
  if (Array.isArray(parsed)) return parsed as T[];
  const inner = (parsed as Record<string, unknown> | null)?.[member];
  return Array.isArray(inner) ? (inner as T[]) : [];
}

export class Connection {
  state: LinkState = { kind: 'connecting' };
  private stream: EventSource | null = null;
  private retryMs = RETRY_FIRST_MS;
  private retryTimer: number | null = null;
  private silenceTimer: number | null = null;
  private heardAt = { monotonic: performance.now(), wall: Date.now() };
  private resets = 0;
  private serverAtZero = 0; // Its wall clock when performance.now() was zero, by the word that came soonest.
  private queue: (() => void)[] = [];
  private scheduled = false;
  private ended = false;
  private readonly listeners = new Set<() => void>();

  constructor(private readonly store: WorldStore) {}

  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  start(): void {
    document.addEventListener('visibilitychange', this.hide);
    void this.load();
  }

  stop(): void {
    this.ended = true;
    document.removeEventListener('visibilitychange', this.hide);
    this.stream?.close();
    if (this.retryTimer !== null) window.clearTimeout(this.retryTimer);
    if (this.silenceTimer !== null) window.clearTimeout(this.silenceTimer);
  }

  // The frame that was asked for does not come while nobody sees the page.
  private readonly hide = (): void => {
    if (document.hidden && this.scheduled) this.drain();
  };

  // Since the server's last word. A browser may hold back the timers of a page that nobody sees, and the monotonic clock
  // may stand still while the machine sleeps.
  silenceMs(nowMs = Date.now()): number {
    return Math.max(performance.now() - this.heardAt.monotonic, nowMs - this.heardAt.wall);
  }

  private async load(): Promise<void> {
    try {
      // Each try gets longer, since a large fabric may need that on a slow network.
      const patience = AbortSignal.timeout(SILENT_MAX_MS + PATIENCE * (this.retryMs - RETRY_FIRST_MS));
      const world = await getJson<World>(`/api/world?links_max=${LINKS_MAX}`, patience);
      this.serverAtZero = world.now_unix_ms - performance.now();
      if (this.ended) return;
      await openSession(AbortSignal.timeout(SILENT_MAX_MS));
      if (this.ended) return;
      this.queue = [];
      this.store.replace(world, Date.now());
      this.heard();
      this.open();
      this.store.flush();
      await this.remember();
    } catch (error) {
      this.failed(messageOf(error));
    }
  }

  // What nodes said before this page was opened. Without it the lines begin now. Of many nodes it comes after the first
  // paint, and in slices, between which the browser draws.
  private async remember(): Promise<void> {
    const pause = (ms: number): Promise<void> => new Promise((done) => window.setTimeout(done, ms));
    const { loads } = this.store;
    if (this.store.nodes.size > HISTORY_SLICE) await pause(HISTORY_AFTER_MS);
    const histories = await getJson<Histories>('/api/history', AbortSignal.timeout(SILENT_MAX_MS)).catch(() => null);
    const nodes = histories?.nodes ?? [];
    for (let at = 0; at < nodes.length && !this.ended && loads === this.store.loads; at += HISTORY_SLICE) {
      this.store.remember({ nodes: nodes.slice(at, at + HISTORY_SLICE) }, Date.now());
      await pause(0);
    }
  }

  // What was done to the nodes before this stream began. Without a supervisor there is nothing to be had.
  private async loadExperiments(): Promise<void> {
    if (!this.store.supervisor.present) return;
    const answer = await getJson<Experiments>('/api/experiments', AbortSignal.timeout(SILENT_MAX_MS)).catch(() => null);
    if (answer && !this.ended) this.enqueue(() => this.store.setExperiments(answer));
  }

  private open(): void {
    this.stream?.close();
    const stream = new EventSource(
      `/api/live?after=${this.store.version}&overlay=${Number(!this.store.overlayLeftOut)}`,
    );
    this.stream = stream;
    stream.onopen = () => void this.loadExperiments();
    stream.onerror = () => {
      if (stream.readyState === EventSource.CLOSED) this.failed('the stream of changes was refused');
      else this.stale('the connection to the console is down');
    };
    const on = (name: string, handle: (data: string) => void): void => {
      stream.addEventListener(name, (event) => {
        const data = String((event as MessageEvent).data);
        if (this.stream !== stream) return;
        if (this.silenceMs() > SILENT_MAX_MS) {
          this.failed('this page was asleep');
          return;
        }
        this.heard();
        this.enqueue(() => {
          handle(data);
          if (this.stream === stream && stream.readyState === EventSource.OPEN) this.caughtUp();
        });
      });
    };
    on('delta', (data) => {
      const had = this.store.supervisor.present;
      this.store.apply(JSON.parse(data) as Delta);
      if (!had && this.store.supervisor.present) void this.loadExperiments();
      if (!this.store.overlayLeftOut && this.store.links.size > 2 * LINKS_MAX) this.reload('the fabric has grown');
    });
    on('timeline', (data) => this.store.addEvents(listOf<TimelineEvent>(data, 'events')));
    on('messages', (data) => this.store.addMessages(listOf<MessageSample>(data, 'messages')));
    on('experiments', (data) => this.store.addExperiments(listOf<ExperimentNews>(data, 'experiments')));
    on('beat', (data) => {
      const atZero = (JSON.parse(data) as { now_unix_ms: number }).now_unix_ms - this.heardAt.monotonic;
      if (atZero < this.serverAtZero - SILENT_MAX_MS)
        this.failed('changes come later and later: the network or this browser is too slow for this fabric');
      this.serverAtZero = Math.max(this.serverAtZero, atZero);
      const ahead = this.serverAtZero + performance.now() - Date.now();
      if (!this.store.experiments.known) void this.loadExperiments();
      if (Math.abs(ahead - this.store.clockAheadMs) > CLOCK_STEP_MS) this.store.clockAheadMs = ahead;
    });
    stream.addEventListener('reset', () => {
      this.resets += 1;
      if (this.resets > RESETS_MAX) this.failed('the fabric changes faster than this page can load it');
      else this.reload('so much has changed that all of it is being loaded again');
    });
  }

  private heard(): void {
    this.heardAt = { monotonic: performance.now(), wall: Date.now() };
    this.expectWord();
  }

  private caughtUp(): void {
    this.retryMs = RETRY_FIRST_MS;
    this.resets = 0;
    if (this.state.kind !== 'live') this.become({ kind: 'live' });
  }

  private close(why: string): void {
    this.stream?.close();
    this.stream = null;
    if (this.silenceTimer !== null) window.clearTimeout(this.silenceTimer);
    this.stale(why);
  }

  private reload(why: string): void {
    if (this.stream === null) return;
    this.close(why);
    void this.load();
  }

  private expectWord(): void {
    if (this.silenceTimer !== null) window.clearTimeout(this.silenceTimer);
    this.silenceTimer = window.setTimeout(() => this.failed('the console has gone silent'), SILENT_MAX_MS);
  }

  private enqueue(work: () => void): void {
    this.queue.push(work);
    this.schedule();
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    if (document.hidden) window.setTimeout(() => this.drain(), 1000);
    else window.requestAnimationFrame(() => this.drain());
  }

  private drain(): void {
    this.scheduled = false;
    const work = this.queue;
    this.queue = [];
    for (const item of work) {
      try {
        item();
      } catch (error) {
        console.error('an event of the stream could not be read', error);
      }
    }
    this.store.flush();
  }

  private failed(why: string): void {
    if (this.ended) return;
    this.close(why);
    if (this.retryTimer !== null) return;
    this.retryTimer = window.setTimeout(() => {
      this.retryTimer = null;
      void this.load();
    }, this.retryMs);
    this.retryMs = Math.min(this.retryMs * 2, RETRY_MAX_MS);
  }

  private stale(why: string): void {
    this.become({ kind: 'stale', sinceMs: this.heardAt.wall, why });
  }

  private become(state: LinkState): void {
    this.state = state;
    for (const listener of this.listeners) listener();
  }
}
