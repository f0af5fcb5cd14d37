// The topology of few nodes: a card for each, and all links between them.

import { useLayoutEffect, useRef, useState } from 'react';
import type { LinkRow } from '../../core/contract';
import { perSecond } from '../../core/format';
import { href } from '../../core/route';
import { useLive } from '../../live/hooks';
import { linkKey } from '../../live/store';
import { Link } from '../../ui/Link';
import { ARROWS, nextInDirection } from '../arrows';
import { lineStyle } from '../Legend';
import { failedText, flowsOf, otherEnd, pairOf, shownAs, standingOf } from '../links';
import { isFailing, LINKS } from '../looks';
import { censusOf, meshFlows } from '../meshes/census';
import { Capacity, Counts } from '../meshes/Figures';
import { Tip, type Pointed } from '../Tip';
import type { ViewProps } from '../view';
import { cardLayout, curveOf, portOf, routeOf, type Box, type CardPlace } from './cardLayout';
import { useMessageRates } from './messageRates';
import { cardClass, NodeCard } from './NodeCard';

const boxStyle = ({ x, y, width, height }: Box): React.CSSProperties => ({ left: x, top: y, width, height });

function pathOf(link: LinkRow, a: CardPlace, b: CardPlace): string {
  const [from, to] = flowsOf(link)[0]?.from === link.b ? [b, a] : [a, b];
  if (a.lane === b.lane)
    return curveOf(from, to)
      .map(({ x, y }, i) => `${'MC  '[i]}${x} ${y}`)
      .join('');
  return routeOf(from, to)
    .map(({ x, y }, i) => `${i === 0 ? 'M' : 'L'}${x} ${y}`)
    .join('');
}

export function CardMap({
  store,
  meshes,
  shown,
  selected,
  selectedLink,
  onSelect,
  onSelectLink,
  meshHref,
}: ViewProps): React.JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  const [hovered, setHovered] = useState<string | null>(null);
  const [pointed, setPointed] = useState<Pointed | null>(null);
  useLayoutEffect(() => {
    const watcher = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? 0));
    if (box.current) watcher.observe(box.current);
    return () => watcher.disconnect();
  }, []);
  const plan = cardLayout(
    meshes.map((mesh) => ({ mesh, ids: store.nodesOf(mesh).map(({ id }) => id) })),
    width,
  );
  const isNow = useLive().store === store;
  const messagesOf = useMessageRates(!isNow || !plan.full ? null : meshes.length === 1 ? (meshes[0] ?? '') : '');
  const flows = meshFlows(store);
  const focus = hovered ?? selected;
  const near = new Set(store.linksOf(focus ?? '').map((link) => otherEnd(link, focus ?? '')));
  const links = new Set([...plan.cards.keys()].flatMap((id) => store.linksOf(id)));
  const onKeyDown = (event: React.KeyboardEvent): void => {
    const from = (event.target as HTMLElement).dataset['node'];
    const arrow = ARROWS[event.key];
    if (!from || !arrow || event.altKey || event.metaKey) return;
    event.preventDefault();
    const next = nextInDirection(plan.cards, from, ...arrow);
    if (next) box.current?.querySelector<HTMLElement>(`[data-node="${CSS.escape(next)}"]`)?.focus();
  };
  // A flow within a mesh may run along a link of the overlay, and is drawn over it.
  const ordered = [...links].sort((x, y) => Number(isFailing(x)) - Number(isFailing(y)));
  const lines = ordered.flatMap((link) => {
    const [a, b] = [plan.cards.get(link.a), plan.cards.get(link.b)];
    const [key, look, pair] = [linkKey(link), shownAs(store, link), pairOf(link)];
    const lit = pair === selectedLink || key === pointed?.link || link.a === focus || link.b === focus;
    if (!a || !b || (!plan.full && !lit && (look === 'lazy' || look === 'plain'))) return [];
    const d = pathOf(link, a, b);
    const faded = !lit && (focus !== null || selectedLink !== null);
    return (
      <g
        key={key}
        className={`wire${lit ? ' lit' : faded ? ' faded' : ''}`}
        data-pair={pair}
        data-look={look}
        onPointerMove={({ clientX: x, clientY: y }) => setPointed({ x, y, link: key })}
        onPointerLeave={() => setPointed(null)}
        onClick={() => onSelectLink(pair)}
      >
        <path d={d} style={lineStyle(look)} markerEnd={link.kind === 'delivery' ? `url(#arrow-${look})` : undefined} />
        <path d={d} className="reach" />
      </g>
    );
  });
  return (
    <div className="topology card-map" ref={box} onKeyDown={onKeyDown} style={{ height: plan.height }}>
      {width > 0 &&
        plan.lanes.map((lane) => {
          const census = censusOf(store, lane.mesh);
          return (
            <div key={lane.mesh} className="lane" data-mesh={lane.mesh} style={boxStyle(lane)}>
              <div className="lane-head">
                <h2>
                  <Link to={meshHref(lane.mesh)}>{lane.mesh}</Link>
                </h2>
                <Counts census={census} />
                {isNow &&
                  flows
                    .filter(({ from }) => from === lane.mesh)
                    .slice(0, 1)
                    .map(({ from, to, rate, failed }) => (
                      <Link
                        key={to}
                        className={failed > 0 ? 'lane-flow failing' : 'lane-flow'}
                        to={href('messages', '', { between: `${from},${to}` })}
                        title="Traced messages"
                      >
                        {perSecond(rate)} to {to}
                        {failedText({ rate, failed })}
                      </Link>
                    ))}
                <Capacity census={census} />
              </div>
            </div>
          );
        })}
      {width > 0 && (
        <>
          <svg className="wires" width={width} height={plan.height} aria-hidden="true">
            {(['delivery', 'failing'] as const).map((look) => (
              <marker
                key={look}
                id={`arrow-${look}`}
                style={{ fill: `var(${LINKS[look].ink})` }}
                viewBox="0 0 6 6"
                refX="6"
                refY="3"
                markerWidth="7"
                markerHeight="7"
                markerUnits="userSpaceOnUse"
                orient="auto"
              >
                <path d="M0 0 6 3 0 6Z" />
              </marker>
            ))}
            {lines}
            {[...plan.cards].map(([id, card]) => {
              const { x, y } = portOf(card);
              const { tree, peers } = standingOf(store, id);
              return (
                peers > 0 && (
                  <circle key={id} className="port" cx={x} cy={y} r={Math.min(11, 2.5 + 1.7 * (tree ?? 1))} />
                )
              );
            })}
          </svg>
          <ul aria-label="Nodes">
            {[...plan.cards].map(([id, card]) => {
              const node = store.nodes.get(id);
              if (!node) return null;
              const state = `${id === selected ? ' selected' : near.has(id) ? ' near' : ''}${shown(node) ? '' : ' aside'}`;
              return (
                <li
                  key={id}
                  className={cardClass(node, store) + state}
                  style={boxStyle(card)}
                  onPointerEnter={() => setHovered(id)}
                  onPointerLeave={() => setHovered(null)}
                >
                  <NodeCard
                    node={node}
                    store={store}
                    full={plan.full}
                    messages={messagesOf(id)}
                    title={(name) => (
                      <button
                        type="button"
                        className="card-name"
                        data-node={id}
                        aria-pressed={id === selected}
                        onClick={() => onSelect(id === selected ? null : id)}
                      >
                        {name}
                      </button>
                    )}
                  />
                </li>
              );
            })}
          </ul>
        </>
      )}
      {pointed && <Tip at={pointed} store={store} />}
    </div>
  );
}
