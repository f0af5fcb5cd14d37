// Beside the topology of many nodes: the worst by name, and the messages between meshes as ribbons.

import { age, byName, perSecond } from '../../core/format';
import { href } from '../../core/route';
import { useSeconds, useWorld } from '../../live/hooks';
import type { WorldStore } from '../../live/store';
import { Link } from '../../ui/Link';
import { failedText, type Flow } from '../links';
import { HEALTH, healthOf } from '../looks';
import type { ViewProps } from '../view';
import { meshFlows, worstNodes } from './census';

const WORST = 10;
const RIBBONS = 10;
const [WIDTH, HEIGHT, NAME, GAP] = [240, 190, 62, 11];

export function Worst({
  store,
  mesh,
  meshHref,
}: {
  store: WorldStore;
  mesh: string;
  meshHref: ViewProps['meshHref'];
}): React.JSX.Element {
  const now = useSeconds() + store.clockAheadMs;
  const all = worstNodes(store, mesh);
  const isNow = useWorld() === store;
  return (
    <section className="panel worst" aria-labelledby="worst">
      <h2 id="worst">
        Worst nodes{' '}
        {all.length > WORST &&
          (isNow ? (
            <Link to={href('nodes', '', { state: 'trouble', mesh })}>all {all.length}</Link>
          ) : (
            <small>of {all.length}</small>
          ))}
      </h2>
      {all.length === 0 && (
        <p className="note">{store.meshes.size > 0 ? 'No node is in trouble.' : 'No node was down or suspected.'}</p>
      )}
      <ol>
        {all.slice(0, WORST).map((node) => {
          const health = healthOf(node);
          const { sign, tone, words } = HEALTH[health];
          const timed = health === node.state && Number.isFinite(node.since_unix_ms); // The time is that of its state.
          return (
            <li key={node.id} title={node.issue}>
              <b className={`ink-${tone}`} aria-hidden="true">
                {sign}
              </b>
              <Link to={meshHref(node.mesh, node.id)}>{node.name}</Link>
              <small>
                {health === 'issue' ? 'problem' : health === 'over' ? 'over' : words}
                {timed &&
                  ` ${age(now - node.since_unix_ms)
                    .split(' ', 2)
                    .join(' ')}`}
              </small>
            </li>
          );
        })}
      </ol>
    </section>
  );
}

export interface Ribbon extends Flow {
  left: number; // The middle of its ends, from the top.
  right: number;
  width: number;
}

// Senders on the left, receivers on the right; each is as tall as its ribbons together.
export function ribbonsOf(flows: Flow[]): { ribbons: Ribbon[]; names: { mesh: string; y: number; left: boolean }[] } {
  const scale = (HEIGHT - GAP * flows.length) / flows.reduce((sum, flow) => sum + flow.rate, 0);
  const ribbons = flows.map((flow) => ({ ...flow, left: 0, right: 0, width: Math.min(24, flow.rate * scale) }));
  const names = [];
  for (const [end, side] of [
    ['from', 'left'],
    ['to', 'right'],
  ] as const) {
    let y = GAP / 2;
    for (const mesh of [...new Set(flows.map((flow) => flow[end]))].sort(byName)) {
      const top = y;
      for (const ribbon of ribbons.filter((each) => each[end] === mesh)) {
        ribbon[side] = y + ribbon.width / 2;
        y += ribbon.width;
      }
      names.push({ mesh, y: (top + y) / 2, left: side === 'left' });
      y += GAP;
    }
  }
  return { ribbons, names };
}

export function Ribbons({ store, mesh }: { store: WorldStore; mesh: string }): React.JSX.Element {
  const flows = meshFlows(store).filter(({ from, to }) => mesh === '' || from === mesh || to === mesh);
  const { ribbons, names } = ribbonsOf(flows.slice(0, RIBBONS));
  const height = Math.max(0, ...ribbons.map(({ left, right, width }) => Math.max(left, right) + width / 2)) + GAP;
  return (
    <section className="panel" aria-labelledby="between">
      <h2 id="between">
        Between meshes{' '}
        {flows.length > RIBBONS && (
          <small>
            {RIBBONS} of {flows.length}
          </small>
        )}
      </h2>
      {flows.length === 0 ? (
        <p className="note">No traced message has gone from one mesh to another in the last minute.</p>
      ) : (
        <svg
          className="ribbons"
          viewBox={`0 0 ${WIDTH} ${height}`}
          role="group"
          aria-label="Senders left, receivers right"
        >
          {ribbons.map(({ from, to, rate, failed, left, right, width }) => (
            <Link key={`${from} ${to}`} to={href('messages', '', { between: `${from},${to}` })}>
              <title>{`${from} → ${to}: ${perSecond(rate, 'traced messages')}${failedText({ rate, failed })}`}</title>
              <path
                className={failed > 0 ? 'failing' : undefined}
                d={`M${NAME} ${left}C${WIDTH / 2} ${left} ${WIDTH / 2} ${right} ${WIDTH - NAME} ${right}`}
                strokeWidth={Math.max(1.5, width - 1)}
              />
            </Link>
          ))}
          {names.map(({ mesh: name, y, left }) => (
            <text
              key={`${left} ${name}`}
              x={left ? NAME - 5 : WIDTH - NAME + 5}
              y={y + 4}
              textAnchor={left ? 'end' : 'start'}
            >
              {name.length > 9 ? `${name.slice(0, 4)}…${name.slice(-4)}` : name}
            </text>
          ))}
        </svg>
      )}
    </section>
  );
}
