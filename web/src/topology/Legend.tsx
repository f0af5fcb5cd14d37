// What shapes, signs and lines mean; the types are also how to show only one of them.

import { useQueryChange } from '../core/route';
import { TypeName } from '../ui/marks';
import type { Level } from './level';
import { HEALTH, LINKS, RANKED, typeOrder, type LinkLook } from './looks';

export function lineStyle(look: LinkLook): React.CSSProperties {
  const { ink, width, dash } = LINKS[look];
  return { stroke: `var(${ink})`, strokeWidth: width, strokeDasharray: dash.join(' ') };
}

export function Legend({ level, types, active }: { level: Level; types: string[]; active: string }): React.JSX.Element {
  const change = useQueryChange();
  return (
    <ul className="legend" aria-label="Legend">
      {level === 'graph' &&
        [...types]
          .sort((a, b) => typeOrder(a) - typeOrder(b))
          .slice(0, 8)
          .map((type) => (
            <li key={`type ${type}`}>
              <button
                type="button"
                aria-pressed={active === type}
                onClick={() => change({ type: active === type ? null : type }, 'push')}
              >
                <TypeName type={type} />
              </button>
            </li>
          ))}
      {level !== 'cards' &&
        RANKED.map((health) => (
          <li key={health}>
            <b aria-hidden="true" className={`ink-${HEALTH[health].tone}`}>
              {HEALTH[health].sign}
            </b>{' '}
            {HEALTH[health].words}
          </li>
        ))}
      {level !== 'meshes' &&
        (Object.keys(LINKS) as LinkLook[]).map((look) => (
          <li key={look}>
            <svg width="22" height="8" aria-hidden="true">
              <line x1="0" y1="4" x2="22" y2="4" style={lineStyle(look)} />
            </svg>{' '}
            {LINKS[look].words}
          </li>
        ))}
    </ul>
  );
}
