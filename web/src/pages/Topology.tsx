// The fabric as it is, or as it was at a moment of the last hour (`at`): all of it, or one mesh (`mesh`).

import { useCallback, useMemo, useRef } from 'react';
import { withParameters } from '../core/api';
import type { PastWorld } from '../core/contract';
import { filterOf, passes, STATE_CHOICES } from '../core/filter';
import { byName, dateAndClock, plural } from '../core/format';
import { href, useQueryChange } from '../core/route';
import { LINKS_MAX } from '../live/connection';
import { useFetched } from '../live/fetched';
import { useLive, useWorld } from '../live/hooks';
import { useOverlay } from '../live/overlay';
import { WorldStore, type HeldNode } from '../live/store';
import { CardMap } from '../topology/cards/CardMap';
import { cameraOf, cameraText } from '../topology/graph/camera';
import { Graph } from '../topology/graph/Graph';
import { Legend } from '../topology/Legend';
import { isLevel, levelFor, LEVELS, type Level } from '../topology/level';
import { endsOf } from '../topology/links';
import { MeshTiles } from '../topology/meshes/MeshTiles';
import { Ribbons, Worst } from '../topology/meshes/Outlook';
import type { ViewProps } from '../topology/view';
import { Empty, Problem } from '../ui/Empty';
import { Choice, TextFilter } from '../ui/fields';
import { useEscape } from '../ui/keys';
import { Link } from '../ui/Link';
import { LinkPanel } from './LinkPanel';
import { NodePanel } from './NodePanel';

// Of a large fabric, it has the links of `mesh` only. `moment` is that of the store, which may still be the one before `at`.
export function usePast(
  at: string | null,
  mesh = '',
): { store: WorldStore | null; moment: number; error: string | null } {
  const { store: present } = useLive();
  const past = useFetched<PastWorld>(
    at === null ? null : withParameters('/api/world/at', { unix_ms: at, links_max: LINKS_MAX, mesh }),
  );
  const moment = past.data?.unix_ms ?? Number(at);
  const held = useRef<WorldStore | null>(null);
  const store = useMemo(() => {
    if (!past.data || at === null) return null;
    const kept = held.current ?? new WorldStore();
    held.current = kept;
    kept.replacePast(past.data, past.isOfPathBefore ? '' : mesh);
    kept.setHurt(present.experiments.hurtAt(moment));
    queueMicrotask(() => kept.flush());
    return kept;
  }, [past.data, past.isOfPathBefore, at === null, present.experiments.known]);
  return { store, moment, error: past.error };
}

export function meshesOf(store: WorldStore): string[] {
  return [...new Set([...store.meshes.keys(), ...store.members.keys()])].sort(byName);
}

export function Topology({ query }: { query: URLSearchParams }): React.JSX.Element {
  const world = useWorld();
  const change = useQueryChange();
  const filter = filterOf(query);
  const { mesh } = filter;
  const [at, asked, selected, selectedLink] = [
    query.get('at'),
    query.get('level'),
    query.get('node'),
    query.get('link'),
  ];
  const past = usePast(at, mesh);
  const store = at === null ? world : past.store;
  const all = meshesOf(store ?? world);
  const meshes = mesh === '' ? all : all.filter((name) => name === mesh);
  const nodes = meshes.reduce((sum, name) => sum + (store?.members.of(name).size ?? 0), 0);
  const level = levelFor(nodes, meshes.length, asked);
  const ends = endsOf(selectedLink);
  const lacking = useOverlay(
    world,
    at !== null ? {} : { mesh: level === 'meshes' ? '' : mesh, node: selected ?? ends?.[0] ?? null },
  );
  const shown = useCallback((node: HeldNode) => passes(node, filter), [JSON.stringify(filter)]);
  const meshHref = useCallback(
    (name: string, node?: string) => href('topology', '', { mesh: name, node: node ?? null, at }),
    [at],
  );
  const letGo = (): void => change({ node: null, link: null }, 'push');
  useEscape(letGo);
  const view: ViewProps | null = store && {
    store,
    meshes,
    shown,
    selected,
    selectedLink,
    onSelect: (id) => change({ node: id, link: null }, 'push'),
    onSelectLink: (pair) => change({ link: pair, node: null }, 'push'),
    meshHref,
  };
  return (
    <section className={`page page-topology level-${level}`} aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          {mesh === '' ? (
            'Topology'
          ) : (
            <>
              <Link to={href('topology', '', { at })}>Topology</Link> / {mesh}
            </>
          )}{' '}
          {world.loaded && <small>{plural(nodes, 'node')}</small>}
        </h1>
        <div className="filters">
          <TextFilter query={query} name="q" label="Find" placeholder="name, id, address" />
          <Choice query={query} name="mesh" label="Mesh" options={all} />
          <Choice query={query} name="type" label="Type" options={world.types.keys().sort()} />
          <Choice query={query} name="state" label="State" options={STATE_CHOICES} />
          <span className="segments" role="group" aria-label="Level of detail">
            {(Object.keys(LEVELS) as Level[]).map((each) => (
              <button
                key={each}
                type="button"
                aria-pressed={each === level}
                onClick={() => change({ level: each, view: null }, 'push')}
              >
                {LEVELS[each].name}
              </button>
            ))}
          </span>
        </div>
      </div>
      {at !== null && (
        <p className="banner then">
          As it was at <b>{dateAndClock(past.moment)}</b>. Of the past, only states and links are kept: no load, no
          problems that nodes reported, and no splits. <Link to={href('topology')}>Back to now</Link>
        </p>
      )}
      {isLevel(asked) && asked !== level && (
        <p className="banner then">
          {nodes} nodes are too many for the view “{LEVELS[asked].name}”, which shows up to {LEVELS[asked].most}.
          {meshes.length > 1 && ' Choose one mesh.'}
        </p>
      )}
      {(past.error ?? lacking) && <Problem error={past.error ?? lacking ?? ''} />}
      {view && world.loaded && nodes === 0 && (
        <Empty>
          {mesh === ''
            ? 'No node is known. Start some: `grapevine up`, or one: `broker --mesh demo`.'
            : 'No node of this mesh is known.'}
        </Empty>
      )}
      {view && nodes > 0 && (
        <div className="stage">
          <div className="view" key={`${mesh} ${at === null}`}>
            {level === 'cards' && <CardMap {...view} />}
            {level === 'graph' && (
              <Graph
                {...view}
                camera={cameraOf(query.get('view'))}
                onCamera={(next) => change({ view: next && cameraText(next) })}
              />
            )}
            {level === 'meshes' && <MeshTiles {...view} />}
            {level !== 'meshes' && view.store.overlayLeftOut && mesh === '' && (
              <p className="note">Links are too many to follow: select a node, or choose a mesh.</p>
            )}
            <Legend level={level} types={world.types.keys()} active={filter.type} />
          </div>
          {(selected || ends || level !== 'cards') && (
            <div className="side">
              {selected ? (
                <NodePanel id={selected} store={view.store} onClose={letGo} />
              ) : ends ? (
                <LinkPanel key={selectedLink} ends={ends} store={view.store} onClose={letGo} />
              ) : (
                <>
                  <Worst store={view.store} mesh={mesh} meshHref={meshHref} />
                  {at === null && <Ribbons store={view.store} mesh={mesh} />}
                </>
              )}
            </div>
          )}
        </div>
      )}
    </section>
  );
}
