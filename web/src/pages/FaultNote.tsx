// What is done to the nodes on purpose, and who has noticed it: on every page, beside what it causes. A fault that is
// over is still named for a while, since its effects outlast it.

import { age, duration, plural } from '../core/format';
import { href } from '../core/route';
import type { Step } from '../live/experiments';
import { useFreshness, useSeconds, useWorld } from '../live/hooks';
import { Link } from '../ui/Link';

const AFTERWARDS_MS = 60_000;

export function noticedText({ noticed, until }: Pick<Step, 'noticed' | 'until'>): string {
  const [first] = [...noticed].sort((a, b) => a.after_ms - b.after_ms);
  if (!first) return until === null ? 'Nobody has noticed yet.' : 'Nobody noticed.';
  const observers = new Set(noticed.map(({ observer }) => observer)).size;
  return `${plural(observers, 'node')} noticed, first ${first.observer} after ${duration(first.after_ms)}.`;
}

export function FaultNote(): React.JSX.Element | null {
  const store = useWorld();
  const { live } = useFreshness();
  const now = useSeconds() + store.clockAheadMs;
  const applied = store.experiments.steps().filter((step) => step.applied);
  const atWork = applied.filter((step) => step.until === null);
  const steps =
    atWork.length > 0 ? atWork : applied.slice(-1).filter((step) => now - (step.until ?? 0) < AFTERWARDS_MS);
  if (steps.length === 0 || !live) return null;
  return (
    <div className="fault-note" role="status">
      {steps.map((step) => (
        <p key={`${step.run} ${step.step}`}>
          <Link to={href('chaos', '', { run: String(step.run) })}>
            <span aria-hidden="true">↯</span> {step.until === null ? 'Fault at work' : 'Fault over'}:{' '}
            {step.faults.join(' + ')}
          </Link>{' '}
          <span aria-hidden="true">({step.until === null ? age(now - step.at) : `${age(now - step.until)} ago`}).</span>{' '}
          {noticedText(step)}
        </p>
      ))}
    </div>
  );
}
