// Small signs: a type's shape, a state in a word with a sign, a severity, a share of a budget.

import type { Overall, Severity } from '../core/contract';
import { HEALTH, healthOf, shapeOf, type Judged } from '../topology/looks';

export function TypeMark({ type }: { type: string }): React.JSX.Element {
  return (
    <svg className="type-mark" viewBox="0 0 16 16" width="12" height="12" role="img" aria-label={type}>
      <path d={shapeOf(type)} />
    </svg>
  );
}

export function TypeName({ type }: { type: string }): React.JSX.Element {
  return (
    <span className="type-name">
      <span aria-hidden="true">
        <TypeMark type={type} />
      </span>{' '}
      {type}
    </span>
  );
}

export function Badge({
  tone,
  sign,
  children,
}: {
  tone: string;
  sign: string;
  children: React.ReactNode;
}): React.JSX.Element {
  return (
    <span className={`badge tone-${tone}`}>
      <span aria-hidden="true">{sign}</span> {children}
    </span>
  );
}

export function StateBadge({ node }: { node: Judged }): React.JSX.Element {
  const { tone, sign, words } = HEALTH[healthOf(node)];
  return (
    <Badge tone={tone} sign={sign}>
      {words}
    </Badge>
  );
}

export function OutcomeBadge({ outcome }: { outcome: string }): React.JSX.Element {
  const [sign, tone] = outcome === 'acknowledged' ? ['●', 'ok'] : outcome === 'in_doubt' ? ['?', 'warn'] : ['✕', 'bad'];
  return (
    <Badge tone={tone} sign={sign}>
      {outcome.replaceAll('_', ' ')}
    </Badge>
  );
}

// A path as nodes say it: `direct ADDRESS`, or `relay URL`.
export function PathName({ path }: { path: string }): React.JSX.Element {
  if (!path.startsWith('relay ')) return <>{path}</>;
  return (
    <>
      <Badge tone="relay" sign="⇄">
        relay
      </Badge>{' '}
      {path.slice('relay '.length)}
    </>
  );
}

// A bar of what is used of a budget. The same is always said in words beside it, or in its title.
export function Meter({ used, budget }: { used: number; budget: number }): React.JSX.Element {
  const part = budget > 0 && used > 0 ? used / budget : 0;
  return (
    <span className={`meter${part > 1 ? ' meter-over' : ''}`} aria-hidden="true">
      <span style={{ width: `${Math.ceil(Math.min(1, part) * 100)}%` }} />
    </span>
  );
}

const SEVERITY: Record<Severity, [string, string]> = {
  critical: ['✕', 'bad'],
  warning: ['!', 'warn'],
  info: ['i', 'info'],
  unknown: ['?', 'quiet'],
};

export function SeverityBadge({ severity }: { severity: Severity }): React.JSX.Element {
  const [sign, tone] = SEVERITY[severity] ?? SEVERITY.unknown;
  return (
    <Badge tone={tone} sign={sign}>
      {severity}
    </Badge>
  );
}

export function OverallBadge({ overall }: { overall: Overall }): React.JSX.Element {
  return overall === 'well' ? (
    <Badge tone="ok" sign="●">
      well
    </Badge>
  ) : (
    <SeverityBadge severity={overall} />
  );
}
