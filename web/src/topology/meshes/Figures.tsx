// The figures of a mesh, or of all: how many nodes are in which state, and how much of their budgets they use.

import { kib, millicores, ofBudget } from '../../core/format';
import { Meter } from '../../ui/marks';
import { HEALTH, RANKED } from '../looks';
import type { Totals } from './census';

export function Counts({
  census,
  worded,
}: {
  census: Totals & { state?: string };
  worded?: boolean;
}): React.JSX.Element {
  const { state, counts } = census;
  return (
    <span className="counts">
      {(state === 'split' || state === 'unknown') && (
        <b className={state === 'split' ? 'ink-bad' : 'ink-quiet'}>{state}</b>
      )}
      {RANKED.filter((health) => counts.has(health)).map((health) => {
        const { sign, tone, words } = HEALTH[health];
        const said =
          { well: 'well', unasked: 'of unknown health', issue: 'with a problem', over: 'over budget' }[
            health as string
          ] ?? words;
        return (
          <span key={health} title={`${counts.get(health)} ${said}`}>
            <span className={`ink-${tone}`} aria-hidden="true">
              {sign}
            </span>
            {counts.get(health)}
            <span className={worded ? undefined : 'hidden'}> {said}</span>
          </span>
        );
      })}
    </span>
  );
}

export function Capacity({ census: { cpu, cpuBudget, memory, memoryBudget } }: { census: Totals }): React.JSX.Element {
  const one = (name: string, used: number, budget: number, unit: (value: number) => string): React.ReactNode =>
    budget > 0 && (
      <span title={ofBudget(used, budget, unit)}>
        <span>
          {name} <b>{Math.round((100 * used) / budget)}%</b>
        </span>
        <Meter used={used} budget={budget} />
      </span>
    );
  return (
    <span className="capacity">
      {one('CPU', cpu, cpuBudget, millicores)}
      {one('Mem', memory, memoryBudget, kib)}
    </span>
  );
}
