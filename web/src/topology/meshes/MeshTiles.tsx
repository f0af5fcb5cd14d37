// The topology of thousands: a tile for each mesh, the worst first, with a cell for each node.
//
// 1. Tiles are counted anew one after the other, NODES_A_STEP at a time, so that no frame has to do all of them.
// 2. They change places in the same way, every ORDER_MS at most, and never under the pointer or the keyboard's focus.

import { memo, useDeferredValue, useEffect, useMemo, useRef, useState } from 'react';
import { perSecond } from '../../core/format';
import { navigate } from '../../core/route';
import { Link } from '../../ui/Link';
import { ARROWS, nextInDirection } from '../arrows';
import { HEALTH, isCalm } from '../looks';
import { Tip, type Pointed } from '../Tip';
import type { ViewProps } from '../view';
import { censusOf, totalsOf, worstMeshFirst, type Census } from './census';
import { Capacity, Counts } from './Figures';

const STEP_MS = 100;
const NODES_A_STEP = 600;
const ROUND_MS = 1000; // No tile is counted more often.
const ORDER_MS = 5000;
const FIRST_TILES = 42; // These are painted before the others are made.
const TILE_NODES_MAX = 400; // A larger mesh gets a row of its own.

// A step of a selection sort: the worst from this place on changes places with who is there.
function bringWorst(all: Census[], place: number): void {
  const here = all[place];
  if (!here) return;
  const worst = all.slice(place).reduce((a, b) => (worstMeshFirst(b, a) < 0 ? b : a));
  all[all.indexOf(worst)] = here;
  all[place] = worst;
}

function useCensuses({ store, meshes, shown }: ViewProps, isHeld: () => boolean): Census[] {
  const [, redraw] = useState(0);
  const kept = useMemo(() => {
    const all = meshes.map((mesh) => censusOf(store, mesh, shown)).sort(worstMeshFirst);
    return { all, next: 0, roundAt: performance.now(), orderedAt: performance.now() };
  }, [store, store.loads, meshes.join(' '), shown]);
  useEffect(() => {
    const timer = window.setInterval(() => {
      const now = performance.now();
      if (document.hidden || (kept.next === 0 && now - kept.roundAt < ROUND_MS)) return;
      if (kept.next === 0) kept.roundAt = now;
      const isOrdering = kept.roundAt - kept.orderedAt >= ORDER_MS;
      const { all } = kept;
      for (let nodes = 0; nodes < NODES_A_STEP && kept.next < all.length; kept.next += 1) {
        if (isOrdering && !isHeld()) bringWorst(all, kept.next);
        const census = censusOf(store, all[kept.next]?.mesh ?? '', shown);
        all[kept.next] = census;
        nodes += census.nodes;
      }
      if (kept.next === all.length) kept.next = 0;
      if (kept.next === 0 && isOrdering) kept.orderedAt = now;
      redraw((count) => count + 1);
    }, STEP_MS);
    return () => window.clearInterval(timer);
  }, [kept]);
  return kept.all;
}

export function MeshTiles(props: ViewProps): React.JSX.Element {
  const list = useRef<HTMLUListElement>(null);
  const [pointed, setPointed] = useState<Pointed | null>(null);
  const all = useCensuses(props, () => list.current?.matches(':hover, :focus-within') ?? false);
  const totals = totalsOf(all);
  const drawn = useDeferredValue(Infinity, FIRST_TILES);
  const onKeyDown = (event: React.KeyboardEvent): void => {
    const arrow = ARROWS[event.key];
    if (!arrow || event.altKey || event.metaKey) return;
    event.preventDefault();
    const tiles = [...(list.current?.querySelectorAll<HTMLElement>('.tile') ?? [])];
    const places = new Map(tiles.map((tile, i) => [String(i), { x: tile.offsetLeft, y: tile.offsetTop }]));
    const from = tiles.findIndex((tile) => tile.contains(event.target as Node));
    tiles[Number(nextInDirection(places, String(from), ...arrow) ?? -1)]?.querySelector('a')?.focus();
  };
  return (
    <div className="topology mesh-tiles">
      <div className="totals">
        <Counts census={totals} worded />
        <Capacity census={totals} />
      </div>
      <ul className="tiles" ref={list} aria-label="Meshes, the worst first" onKeyDown={onKeyDown}>
        {all.slice(0, drawn).map((census, place) => (
          // By place: it costs the browser less to rewrite tiles than to move them.
          <Tile key={place} census={census} meshHref={props.meshHref} onPoint={setPointed} />
        ))}
      </ul>
      {pointed && <Tip at={pointed} store={props.store} />}
    </div>
  );
}

// A path for each look. Cells of nodes that are well are smaller, so that the others stand out without their colour.
export function heatPaths(cells: Census['cells'], columns: number): Map<string, string> {
  const paths = new Map<string, string>();
  cells.forEach(({ health, dimmed }, i) => {
    const look = dimmed ? 'dimmed' : health === 'away' ? 'dimmed' : HEALTH[health].tone;
    const inset = isCalm(health) || dimmed ? 2 : look === 'bad' ? 0 : 1;
    const side = 12 - 2 * inset;
    const cell = `M${(i % columns) * 12 + inset} ${Math.floor(i / columns) * 12 + inset}h${side}v${side}h-${side}z`;
    paths.set(look, (paths.get(look) ?? '') + cell);
  });
  return paths;
}

interface TileProps {
  census: Census;
  meshHref: ViewProps['meshHref'];
  onPoint: (at: Pointed | null) => void;
}

const Tile = memo(function Tile({ census, meshHref, onPoint }: TileProps): React.JSX.Element {
  const { mesh, cells, counts, gossip, hurt, state } = census;
  const wide = cells.length > TILE_NODES_MAX;
  const columns = Math.max(wide ? 80 : 20, Math.ceil(Math.sqrt(cells.length * (wide ? 3 : 4))));
  const rows = Math.max(5, Math.ceil(cells.length / columns));
  const nodeAt = ({ currentTarget, clientX, clientY }: React.MouseEvent): string | undefined => {
    const { x, y, width, height } = currentTarget.getBoundingClientRect();
    return cells[Math.floor(((clientY - y) / height) * rows) * columns + Math.floor(((clientX - x) / width) * columns)]
      ?.id;
  };
  const doubted = [...counts.keys()].some((health) => HEALTH[health].tone === 'warn');
  const tone =
    state === 'split' || counts.has('dead')
      ? 'bad'
      : doubted
        ? 'warn'
        : state === 'whole' && !counts.has('unknown') && !counts.has('unasked')
          ? 'ok'
          : 'quiet';
  return (
    <li className={`tile edge-${tone}${wide ? ' wide' : ''}${hurt > 0 ? ' hurt' : ''}`}>
      <div className="tile-head">
        <Link to={meshHref(mesh)}>{mesh}</Link>
        {hurt > 0 && (
          <b className="ink-fault" title={`${hurt} hurt on purpose`}>
            ↯{hurt}
          </b>
        )}
        <span title="Gossip messages a second, of the nodes that have said so lately">
          {gossip === null ? '–' : perSecond(gossip)}
        </span>
      </div>
      <svg
        className="heat"
        preserveAspectRatio="none"
        viewBox={`0 0 ${columns * 12} ${rows * 12}`}
        aria-hidden="true"
        onPointerMove={(event) => onPoint({ x: event.clientX, y: event.clientY, node: nodeAt(event) ?? null })}
        onPointerLeave={() => onPoint(null)}
        onClick={(event) => navigate(meshHref(mesh, nodeAt(event)))}
      >
        {[...heatPaths(cells, columns)].map(([look, d]) => (
          <path key={look} className={`heat-${look}`} d={d} />
        ))}
      </svg>
      <Counts census={census} />
      <Capacity census={census} />
    </li>
  );
});
