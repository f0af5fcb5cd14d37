// What happened, newest first; and, for a moment of the last hour, how the fabric looked then.

import { useCallback, useEffect, useMemo, useRef, useState } from 'react';
import { getJson, messageOf, withParameters } from '../core/api';
import type { TimelineEvent } from '../core/contract';
import { clock, clockMs, dateAndClock, someOf } from '../core/format';
import { href, navigate, useQueryChange } from '../core/route';
import { useFetched } from '../live/fetched';
import { useSeconds, useWorld } from '../live/hooks';
import { mergedEvents } from '../live/store';
import { Graph } from '../topology/graph/Graph';
import { levelFor } from '../topology/level';
import { pairOf } from '../topology/links';
import { HEALTH, healthOf } from '../topology/looks';
import { worstNodes } from '../topology/meshes/census';
import { MeshTiles } from '../topology/meshes/MeshTiles';
import { Choice, TextFilter, Toggle } from '../ui/fields';
import { Empty, Problem } from '../ui/Empty';
import { Link } from '../ui/Link';
import { Table, type Column } from '../ui/Table';
import { meshesOf, usePast } from './Topology';

const HOUR_MS = 3_600_000;
const STEP_MS = 1000;
const LINKS: readonly string[] = ['link_up', 'link_down']; // Shown when they are asked for: there are so many.
const MARKED: readonly string[] = ['died', 'suspected', 'ended', 'wedged', 'kill']; // On the scrubber.
const MARKS_MAX = 200;
const PAGE = 500;
const PAGES_MAX = 20; // Fetched to reach a moment.
export const KINDS = [
  'joined',
  'left',
  'suspected',
  'refuted',
  'died',
  'stale',
  'unlisted',
  'link_up',
  'link_down',
  'path',
  'expelled',
  'spawn',
  'ready',
  'stopping',
  'wedged',
  'resumed',
  'restart',
  'kill',
  'ended',
  'mesh_appeared',
  'mesh_gone',
  'invariant_broken',
  'invariant_kept',
  'action',
  'alert_over',
  'fault',
  'fault_over',
] as const;

const SIGN: Record<string, [string, string]> = {
  joined: ['+', 'ok'],
  left: ['○', 'quiet'],
  suspected: ['!', 'warn'],
  refuted: ['●', 'ok'],
  died: ['✕', 'bad'],
  stale: ['?', 'quiet'],
  unlisted: ['?', 'quiet'],
  link_up: ['↔', 'info'],
  link_down: ['≁', 'quiet'],
  path: ['⇄', 'relay'],
  spawn: ['▸', 'info'],
  kill: ['✕', 'warn'],
  ended: ['■', 'quiet'],
  wedged: ['‖', 'warn'],
  expelled: ['✕', 'warn'],
  invariant_broken: ['✕', 'bad'],
  mesh_gone: ['○', 'quiet'],
  alert_over: ['●', 'ok'],
  action: ['▸', 'info'],
  fault: ['↯', 'fault'],
  fault_over: ['↯', 'quiet'],
};

const isFault = ({ kind }: TimelineEvent): boolean => kind === 'fault' || kind === 'fault_over';

function KindBadge({ kind }: { kind: string }): React.JSX.Element {
  const [sign, tone] = SIGN[kind] ?? ['·', 'info'];
  return (
    <span className={`badge tone-${tone}`}>
      <span aria-hidden="true">{sign}</span> {kind.replaceAll('_', ' ')}
    </span>
  );
}

interface Wanted {
  kind: string;
  mesh: string;
  node: string;
  text: string;
  links: boolean;
}

export function fits(event: TimelineEvent, query: Wanted): boolean {
  if (query.kind !== '' && event.kind !== query.kind) return false;
  if (query.kind === '' && !query.links && LINKS.includes(event.kind)) return false;
  if (query.mesh !== '' && event.mesh !== query.mesh) return false;
  if (query.node !== '' && event.node !== query.node && !event.who.includes(query.node)) return false;
  return query.text === '' || `${event.node} ${event.text} ${event.who.join(' ')}`.toLowerCase().includes(query.text);
}

// The stored events, older pages, and what the stream brings; while paused, as it was when it was paused.
function useEvents(
  query: URLSearchParams,
  paused: boolean,
): { events: TimelineEvent[]; waiting: number; error: string | null; older: (() => void) | null; loaded: boolean } {
  const store = useWorld();
  const filter = {
    kind: query.get('kind') ?? '',
    mesh: query.get('mesh') ?? '',
    node: store.idOf(query.get('node') ?? ''),
    text: (query.get('q') ?? '').toLowerCase(),
    links: query.get('links') === '1',
  };
  const path = withParameters('/api/timeline', {
    limit: PAGE,
    links: filter.links || filter.kind !== '' ? null : 0,
    kind: filter.kind,
    mesh: filter.mesh,
    node: filter.node,
    text: filter.text,
  });
  const first = useFetched<{ events: TimelineEvent[] }>(path, 10_000); // A stream that began anew tells nothing of before.
  const [older, setOlder] = useState<{ path: string; events: TimelineEvent[]; error: string | null }>({
    path,
    events: [],
    error: null,
  });
  const mine = older.path === path ? older : { path, events: [], error: null };
  const stored = first.data?.events;
  const all = useMemo(
    () =>
      mergedEvents(
        mergedEvents(stored ?? [], mine.events, PAGE * PAGES_MAX),
        store.events.filter((event) => fits(event, filter)),
        PAGE * PAGES_MAX,
      ),
    [stored, mine.events, store.events, path],
  );
  const [frozen, setFrozen] = useState<TimelineEvent[] | null>(null);
  const ready = stored !== undefined && !first.isOfPathBefore;
  useEffect(() => {
    if (!paused) setFrozen(null);
    else if (ready) setFrozen(all);
  }, [paused, path, ready, mine.events.length]);
  const events = paused && frozen ? frozen : all;
  const last = events[events.length - 1];
  const more = (): void => {
    if (!last) return;
    getJson<{ events: TimelineEvent[] }>(withParameters(path, {}).concat(`&before=${last.seq}`))
      .then((answer) =>
        setOlder({
          path,
          events: mergedEvents(mine.events, answer.events, PAGE * PAGES_MAX),
          error: answer.events.length === 0 ? 'Nothing older is kept.' : null,
        }),
      )
      .catch((error: unknown) => setOlder({ ...mine, error: messageOf(error) }));
  };
  return {
    events,
    waiting: all.length > 0 && frozen ? all.filter((event) => event.seq > (frozen[0]?.seq ?? 0)).length : 0,
    error: first.error ?? mine.error,
    older: (stored?.length ?? 0) >= PAGE ? more : null,
    loaded: stored !== undefined,
  };
}

// Beside the picture there is room for when, what and the words, which name the node.
function besidePast(columns: Column<TimelineEvent>[]): Column<TimelineEvent>[] {
  return columns.filter(({ key }) => ['when', 'kind', 'text'].includes(key));
}

export function Timeline({ query }: { query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  const change = useQueryChange();
  const at = query.get('at');
  const paused = query.get('paused') === '1';
  const { events, waiting, error, older, loaded } = useEvents(query, paused);
  const until = at === null ? Infinity : Number(at);
  const oldest = events[events.length - 1];
  const pages = useRef(0);
  useEffect(() => {
    if (at === null) pages.current = 0;
    else if (older && oldest && oldest.unix_ms > until && pages.current < PAGES_MAX) {
      pages.current += 1;
      older();
    }
  }, [at, oldest?.seq]);
  const shown = at === null ? events : events.filter((event) => event.unix_ms <= until);
  const columns: Column<TimelineEvent>[] = [
    {
      key: 'when',
      name: 'When',
      cell: (e) => (
        <button
          type="button"
          className="moment"
          title="Show the fabric of this moment"
          onClick={() => change({ at: String(e.unix_ms) }, 'push')}
        >
          {clockMs(e.unix_ms)}
        </button>
      ),
    },
    { key: 'kind', minor: true, name: 'Kind', cell: (e) => <KindBadge kind={e.kind} /> },
    {
      key: 'node',
      minor: true,
      name: 'Node',
      cell: (e) =>
        e.node === '' ? (
          '–'
        ) : store.nodes.has(e.node) ? (
          <Link to={href('nodes', e.node)}>{store.nameOf(e.node)}</Link>
        ) : (
          store.nameOf(e.node)
        ),
    },
    {
      key: 'text',
      name: 'What happened',
      wrap: true,
      cell: (e) =>
        isFault(e) ? (
          <Link to={href('chaos', '', { at: String(e.unix_ms) })}>{e.text}</Link>
        ) : e.kind === 'path' ? (
          <Link to={href('paths', '', { mesh: e.mesh, link: pairOf({ a: e.node, b: e.who[0] ?? '' }) })}>{e.text}</Link>
        ) : (
          e.text
        ),
    },
    {
      key: 'who',
      minor: true, // Of a fault these are its other targets, which the text names.
      name: 'Reported by',
      cell: (e) => (isFault(e) || e.kind === 'path' ? '–' : e.who.map((id) => store.nameOf(id)).join(', ') || '–'),
    },
  ];
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">Timeline</h1>
        <div className="filters">
          <TextFilter query={query} name="q" label="Find" placeholder="node, text" />
          <Choice
            query={query}
            name="kind"
            label="What"
            options={[...new Set<string>([...KINDS, ...events.map((event) => event.kind)])].map(
              (kind) => [kind, kind.replaceAll('_', ' ')] as const,
            )}
          />
          <Choice query={query} name="mesh" label="Mesh" options={meshesOf(store)} />
          <TextFilter query={query} name="node" label="Node" placeholder="name or id" />
          <Toggle query={query} name="links" label="Links" />
          <button
            type="button"
            aria-pressed={paused}
            onClick={() => change({ paused: paused ? null : '1', at: null }, 'push')}
          >
            {paused ? 'Go on' : 'Pause'}
            {waiting > 0 ? ` (${waiting} new)` : ''}
          </button>
        </div>
      </div>
      <Scrubber at={at} events={events} />
      {error && <Problem error={error} />}
      <div className={`timeline${at === null ? '' : ' with-past'}`}>
        {loaded && shown.length === 0 ? (
          <Empty>
            Nothing happened that fits. Make something happen: `grapevine lab kill NAME`, or watch with `grapevine lab
            events`.
          </Empty>
        ) : (
          <Table
            label="Events"
            columns={at === null ? columns : besidePast(columns)}
            rows={shown}
            keyOf={(event) => String(event.seq)}
            tall
          />
        )}
        {at !== null && <Then at={at} />}
      </div>
      {older && (
        <p style={{ marginTop: 8 }}>
          <button type="button" onClick={older}>
            Older events
          </button>
        </p>
      )}
    </section>
  );
}

// From where moments can be had to now, with what went wrong marked on it.
function Scrubber({ at, events }: { at: string | null; events: readonly TimelineEvent[] }): React.JSX.Element {
  const change = useQueryChange();
  const store = useWorld();
  const now = Math.floor((useSeconds() + store.clockAheadMs) / STEP_MS) * STEP_MS;
  const first = Math.min(now - STEP_MS, Math.max(now - HOUR_MS, Math.ceil(store.pastSinceMs / STEP_MS) * STEP_MS));
  const [hand, setHand] = useState<number | null>(null);
  const value = hand ?? (at === null ? now : Math.max(first, Math.min(now, Number(at))));
  const marks = events.filter((event) => MARKED.includes(event.kind) && event.unix_ms >= first).slice(0, MARKS_MAX);
  useEffect(() => {
    if (hand === null) return undefined;
    const timer = window.setTimeout(() => {
      change({ at: hand >= now ? null : String(hand) });
      setHand(null);
    }, 180);
    return () => window.clearTimeout(timer);
  }, [hand]);
  return (
    <div className="scrub">
      <label htmlFor="moment">Moment</label>
      <div className="moments">
        <svg width="100%" height="10" aria-hidden="true">
          {store.experiments.between(first, now).map((step) => (
            <rect
              key={`${step.run} ${step.step}`}
              className="fault"
              x={`${(Math.max(0, step.at - first) * 100) / (now - first)}%`}
              width={`${Math.max(0.2, ((Math.min(now, step.until ?? now) - Math.max(first, step.at)) * 100) / (now - first))}%`}
              height="10"
            >
              <title>{`${clock(step.at)} ${step.faults.join(' + ')}`}</title>
            </rect>
          ))}
          {marks.map((event) => (
            <rect
              key={event.seq}
              className={event.kind === 'died' ? 'bad' : 'warn'}
              x={`${((event.unix_ms - first) * 100) / (now - first)}%`}
              width="2"
              height="10"
            >
              <title>{`${clock(event.unix_ms)} ${event.text}`}</title>
            </rect>
          ))}
        </svg>
        <input
          id="moment"
          type="range"
          min={first}
          max={now}
          step={STEP_MS}
          value={value}
          aria-valuetext={at === null && hand === null ? 'now' : dateAndClock(value)}
          onChange={(event) => setHand(Number(event.target.value))}
        />
      </div>
      <span>
        {at === null && hand === null ? (
          'now'
        ) : (
          <>
            {clock(value)}{' '}
            <button
              type="button"
              onClick={() => {
                setHand(null);
                change({ at: null }, 'push');
              }}
            >
              To now
            </button>
          </>
        )}
      </span>
    </div>
  );
}

const everyone = (): boolean => true;

function Then({ at }: { at: string }): React.JSX.Element {
  const { store, moment, error } = usePast(at);
  const [selected, onSelect] = useState<string | null>(null);
  const meshHref = useCallback(
    (mesh: string, node?: string) => href('topology', '', { at, mesh, node: node ?? null }),
    [at],
  );
  const ill = store ? worstNodes(store, '').map((node) => `${node.name} ${HEALTH[healthOf(node)].words}`) : [];
  const onSelectLink = (link: string): void => navigate(href('topology', '', { at, link }));
  const view = store &&
    store.nodes.size > 0 && {
      store,
      meshes: meshesOf(store),
      shown: everyone,
      selected,
      selectedLink: null,
      onSelect,
      onSelectLink,
      meshHref,
    };
  return (
    <div className="then-stage" role="group" aria-label={`The fabric at ${dateAndClock(Number(at))}`}>
      <p>
        <Link to={href('topology', '', { at })}>At {clock(moment)}</Link>
        {!view ? '…' : ill.length === 0 ? ' no node was down or suspected.' : `: ${someOf(ill, 3)}.`}
      </p>
      {error && <Problem error={error} />}
      {store && !view && (
        <Empty>Of that moment nothing is known: the console did not run, or it is over an hour ago.</Empty>
      )}
      {view &&
        (levelFor(view.store.nodes.size, view.meshes.length, null) === 'meshes' ? (
          <MeshTiles {...view} />
        ) : (
          <Graph {...view} camera={null} onCamera={() => undefined} />
        ))}
    </div>
  );
}
