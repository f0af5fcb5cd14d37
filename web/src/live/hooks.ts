// The store in React. Pages of text are drawn at most four times a second, which is as fast as anybody reads; the
// topology subscribes to the store itself and draws every frame that changed.

import { createContext, useCallback, useContext, useRef, useSyncExternalStore } from 'react';
import { Connection, type LinkState } from './connection';
import { WorldStore } from './store';

const READ_MS = 250;
const MANY_NODES = 2000; // Pages of more are drawn once a second.
const FRESH_MS = 10_000; // Nothing older is called live, whatever timers did.

export interface Live {
  store: WorldStore;
  connection: Connection;
}

export function makeLive(): Live {
  const store = new WorldStore();
  return { store, connection: new Connection(store) };
}

export const LiveContext = createContext<Live | null>(null);

export function useLive(): Live {
  const live = useContext(LiveContext);
  if (!live) throw new Error('no LiveContext above');
  return live;
}

// Draws again when the store changed, at most every READ_MS.
export function useWorld(): WorldStore {
  const { store } = useLive();
  const seen = useRef(store.revision);
  const hadWorld = useRef(store.loaded); // The first world is drawn at once.
  const subscribe = useCallback(
    (listener: () => void) => {
      let timer: number | null = null;
      const stop = store.subscribe(() => {
        if (timer !== null || seen.current === store.revision) return;
        timer = window.setTimeout(
          () => {
            timer = null;
            seen.current = store.revision;
            listener();
          },
          !hadWorld.current ? 0 : store.nodes.size > MANY_NODES ? 4 * READ_MS : READ_MS,
        );
        hadWorld.current = store.loaded;
      });
      return () => {
        stop();
        if (timer !== null) window.clearTimeout(timer);
      };
    },
    [store],
  );
  useSyncExternalStore(subscribe, () => seen.current);
  return store;
}

export function useHasSupervisor(): boolean {
  const { store } = useLive();
  return useSyncExternalStore(
    useCallback((listener) => store.subscribe(listener), [store]),
    () => store.supervisor.present,
  );
}

export function useLinkState(): LinkState {
  const { connection } = useLive();
  return useSyncExternalStore(
    useCallback((listener) => connection.subscribe(listener), [connection]),
    () => connection.state,
  );
}

// Whether what is shown is of now, and how old the server's last word is.
export function useFreshness(): { live: boolean; silenceMs: number } {
  const { connection } = useLive();
  const now = useSeconds();
  const live = useLinkState().kind === 'live';
  const silenceMs = connection.silenceMs(now);
  return { live: live && silenceMs < FRESH_MS, silenceMs };
}

// One clock for the whole page, so that its parts turn stale together.
const clock = { now: Date.now(), timer: 0, listeners: new Set<() => void>() };

function subscribeToClock(listener: () => void): () => void {
  if (clock.listeners.size === 0) {
    clock.now = Date.now();
    clock.timer = window.setInterval(() => {
      clock.now = Date.now();
      for (const each of clock.listeners) each();
    }, 1000);
  }
  clock.listeners.add(listener);
  return () => {
    clock.listeners.delete(listener);
    if (clock.listeners.size === 0) window.clearInterval(clock.timer);
  };
}

// The time, every second: ages grow although nothing comes.
export function useSeconds(): number {
  return useSyncExternalStore(subscribeToClock, () => clock.now);
}
