// Hurting nodes on purpose: a fault by hand, or a soak; and who noticed it, after how long, and when all was well again.

import { useEffect, useRef, useState } from 'react';
import { messageOf, postJson } from '../core/api';
import type { Primitive } from '../core/contract';
import { age, clock, duration, plural } from '../core/format';
import { href, useQueryChange } from '../core/route';
import { stepsOf, type HeldRun, type Step } from '../live/experiments';
import { useSeconds, useWorld } from '../live/hooks';
import { Empty } from '../ui/Empty';
import { Link } from '../ui/Link';
import { withCode } from '../ui/Shell';
import { useActionBar } from './Actions';

const STEPS_SHOWN = 50;

export function outcomeTone(outcome: string | null): string {
  if (outcome === 'passed') return 'ok';
  if (outcome === null) return 'info';
  return outcome === 'skipped' || outcome === 'stopped' ? 'warn' : 'bad';
}

export function OutcomeBadge({ outcome, none }: { outcome: string | null; none: string }): React.JSX.Element {
  const tone = outcomeTone(outcome);
  const sign = { ok: '●', info: '◐', warn: '!', bad: '✕' }[tone];
  return (
    <span className={`badge tone-${tone}`}>
      <span aria-hidden="true">{sign}</span> {outcome ?? none}
    </span>
  );
}

// Why nothing can be begun here; null if something can.
export function useExperimentBar(needsFaults: boolean): string | null {
  const { experiments } = useWorld();
  const rights = useActionBar(null);
  if (rights) return rights;
  if (!experiments.known) return 'Not known yet: the supervisor has not answered.';
  if (needsFaults && !experiments.allowsFaults)
    return 'These nodes do not allow faults. Start them so that they do: `grapevine up --allow-faults`.';
  const { current } = experiments;
  return current ? `\`${current.command}\` is at work. Wait for its end, or stop it.` : null;
}

// Sends a wish and says what became of it.
export function useWish(): { busy: boolean; error: string | null; send: (path: string, body: object) => void } {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<string | null>(null);
  const send = (path: string, body: object): void => {
    setBusy(true);
    setError(null);
    postJson(path, body)
      .catch((problem: unknown) => setError(messageOf(problem)))
      .finally(() => setBusy(false));
  };
  return { busy, error, send };
}

const SUFFIX = { number: '', percent: '%', ms: 'ms' } as const;

// As `grapevine chaos run` takes it.
export function faultText(primitive: Primitive, targets: readonly string[], values: Record<string, string>): string {
  const given = targets.filter((target) => target !== '');
  const settings = primitive.parameters
    .filter(({ name }) => (values[name] ?? '').trim() !== '' && !(name === 'count' && given.length > 0))
    .map(({ name }) => `${name}=${(values[name] ?? '').trim().replaceAll(' ', '')}`);
  return [primitive.name, ...given, ...settings].join(' ');
}

function Targets({
  primitive,
  chosen,
  choose,
}: {
  primitive: Primitive;
  chosen: string[];
  choose: (targets: string[]) => void;
}): React.JSX.Element {
  const store = useWorld();
  const names = [...store.nodes.values()]
    .filter((node) => node.supervised && node.process === 'ready')
    .map((node) => node.name)
    .sort();
  if (primitive.target === 'relay')
    return <p className="wide">It hits a relay that one of the nodes serves, chosen by chance.</p>;
  if (primitive.targets === 0) {
    return (
      <label className="wide">
        Nodes of one mesh (none: chosen by chance)
        <select
          multiple
          size={4}
          value={chosen}
          onChange={(event) => choose([...event.target.selectedOptions].map((option) => option.value))}
        >
          {names.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
    );
  }
  return (
    <>
      {Array.from({ length: primitive.targets }, (_, i) => (
        <label key={i} className="wide">
          {i === 0 ? 'Node' : 'Other node, of the same mesh'}
          <select
            value={chosen[i] ?? ''}
            onChange={(event) =>
              choose(
                Array.from({ length: primitive.targets }, (_each, j) =>
                  j === i ? event.target.value : (chosen[j] ?? ''),
                ),
              )
            }
          >
            <option value="">chosen by chance</option>
            {names.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
      ))}
    </>
  );
}

function ApplyForm({ why }: { why: string | null }): React.JSX.Element {
  const { experiments } = useWorld();
  const [name, setName] = useState('kill-node');
  const [targets, setTargets] = useState<string[]>([]);
  const [values, setValues] = useState<Record<string, string>>({});
  const [control, setControl] = useState(false);
  const { busy, error, send } = useWish();
  const primitive = experiments.primitives.find((each) => each.name === name) ?? experiments.primitives[0];
  if (!primitive) return <p>Which faults there are is not known yet.</p>;
  const go = (event: React.FormEvent): void => {
    event.preventDefault();
    if (why || busy) return;
    const seed = Math.floor(Math.random() * 1e9); // Of what is chosen by chance.
    send('/api/experiments', { kind: 'chaos-run', fault: faultText(primitive, targets, values), control, seed });
  };
  return (
    <form className="panel form" aria-label="Apply a fault" onSubmit={go}>
      <h2 className="wide">Apply a fault</h2>
      <label className="wide">
        What
        <select
          value={primitive.name}
          onChange={(event) => {
            setName(event.target.value);
            setTargets([]);
            setValues({});
          }}
        >
          {experiments.primitives.map((each) => (
            <option key={each.name}>{each.name}</option>
          ))}
        </select>
      </label>
      <p className="wide">
        {`${primitive.summary.charAt(0).toUpperCase()}${primitive.summary.slice(1)}.`} Expected: noticed within{' '}
        {age(primitive.noticed_within_ms)}, well again within {age(primitive.healed_within_ms)}.
      </p>
      <Targets primitive={primitive} chosen={targets} choose={setTargets} />
      {primitive.parameters.map((each) => (
        <label key={each.name}>
          {each.name}
          <input
            value={values[each.name] ?? ''}
            placeholder={`${each.usual}${SUFFIX[each.unit]}`}
            onChange={(event) => setValues({ ...values, [each.name]: event.target.value })}
          />
        </label>
      ))}
      <label className="wide tick">
        <input type="checkbox" checked={control} onChange={(event) => setControl(event.target.checked)} />
        Only watch: do nothing, and see that nobody notices anything
      </label>
      <div className="buttons wide">
        <button type="submit" className="danger" aria-disabled={why !== null || busy} aria-describedby="chaos-why">
          {busy ? 'Waiting until it begins…' : 'Apply'}
        </button>
        {error && (
          <p className="error" role="alert">
            {error}
          </p>
        )}
      </div>
    </form>
  );
}

function SoakForm({ why }: { why: string | null }): React.JSX.Element {
  const [minutes, setMinutes] = useState('5');
  const [seed, setSeed] = useState('1');
  const [rate, setRate] = useState('0');
  const { busy, error, send } = useWish();
  const go = (event: React.FormEvent): void => {
    event.preventDefault();
    if (why || busy) return;
    send('/api/experiments', {
      kind: 'chaos-soak',
      for_ms: Math.round(Number(minutes) * 60_000),
      seed: Number(seed),
      messages_per_s: Number(rate),
    });
  };
  const number = { inputMode: 'decimal', pattern: '[0-9]+([.][0-9]+)?', required: true } as const;
  return (
    <form className="panel form soak" aria-label="Soak" onSubmit={go}>
      <h2 className="wide">Soak: fault after fault</h2>
      <p className="wide">The same seed does the same to the same nodes.</p>
      <label>
        Minutes
        <input {...number} value={minutes} onChange={(event) => setMinutes(event.target.value)} />
      </label>
      <label>
        Seed
        <input {...number} pattern="[0-9]+" value={seed} onChange={(event) => setSeed(event.target.value)} />
      </label>
      <label title="Sent between the meshes meanwhile; each must have one outcome">
        Messages/s
        <input {...number} pattern="[0-9]+" value={rate} onChange={(event) => setRate(event.target.value)} />
      </label>
      <div className="buttons wide">
        <button type="submit" className="danger" aria-disabled={why !== null || busy} aria-describedby="chaos-why">
          {busy ? 'Waiting until it begins…' : 'Start the soak'}
        </button>
        {error && (
          <p className="error" role="alert">
            {error}
          </p>
        )}
      </div>
    </form>
  );
}

// In words, what has become of it so far.
function StepLine({ step, now, meant }: { step: Step; now: number; meant: boolean }): React.JSX.Element {
  const line = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (meant) line.current?.scrollIntoView({ block: 'nearest' });
  }, [meant]);
  const lasted = step.until === null ? now - step.at : step.until - step.at;
  return (
    <li ref={line} className={meant ? 'meant' : undefined}>
      <div className="line">
        <span className="since">{clock(step.at)}</span>
        <b className="said">{step.faults.join(' + ')}</b>
        <OutcomeBadge outcome={step.verdict} none={step.until === null ? 'at work' : 'healing'} />
        {step.control && <span className="badge">only watched</span>}
        {step.applied && (
          <span className="since">{step.until === null ? `for ${age(lasted)}` : `lasted ${duration(lasted)}`}</span>
        )}
        {step.healed_ms !== null && step.applied && (
          <span>well again {step.healed_ms < 1 ? 'at once' : `after ${duration(step.healed_ms)}`}</span>
        )}
      </div>
      {step.why !== '' && <p className="said">{step.why}</p>}
      {step.noticed.length > 0 && (
        <ul className="noticed" aria-label="Who noticed it">
          {step.noticed.map(({ observer, subject, after_ms }) => (
            <li key={`${observer} ${subject}`}>
              {observer} noticed {step.targets.length > 1 ? `${subject} ` : ''}after {duration(after_ms)}
            </li>
          ))}
        </ul>
      )}
    </li>
  );
}

export function StopButton({ run }: { run: HeldRun }): React.JSX.Element {
  const why = useActionBar(null);
  const { busy, error, send } = useWish();
  const ending = busy || run.state === 'stopping';
  if (run.reported) return <small>Started in a terminal; Ctrl-C there stops it.</small>;
  return (
    <>
      <button
        type="button"
        aria-disabled={why !== null || ending}
        onClick={() => {
          if (!why && !ending) send('/api/experiments/stop', {});
        }}
      >
        {ending ? 'Ending…' : 'Stop'}
      </button>
      {error && (
        <span className="error" role="alert">
          {error}
        </span>
      )}
    </>
  );
}

function RunView({ run, at }: { run: HeldRun; at: number | null }): React.JSX.Element {
  const store = useWorld();
  const now = useSeconds() + store.clockAheadMs;
  const steps = stepsOf(run).reverse();
  const meant = at === null ? undefined : nearest(steps, at);
  return (
    <section className="panel" aria-label="What happens">
      <div className="run-head">
        <OutcomeBadge outcome={run.outcome} none={run.state} />
        <code>{run.command}</code>
        <span className="since">
          {run.ended_unix_ms === null
            ? `for ${age(now - run.started_unix_ms)}`
            : `at ${clock(run.started_unix_ms)}, took ${duration(run.ended_unix_ms - run.started_unix_ms)}`}
        </span>
        {run.state !== 'ended' && <StopButton run={run} />}
      </div>
      {run.why && <p className="said">{run.why}</p>}
      {steps.length === 0 && run.state !== 'ended' && <p>It waits until all nodes are well, and then begins.</p>}
      <ol className="steps">
        {steps.slice(0, STEPS_SHOWN).map((step) => (
          <StepLine key={step.step} step={step} now={now} meant={step === meant} />
        ))}
      </ol>
      {steps.length > STEPS_SHOWN && <p>And {plural(steps.length - STEPS_SHOWN, 'step')} before these.</p>}
    </section>
  );
}

export function nearest(steps: readonly Step[], at: number): Step | undefined {
  const far = (step: Step): number => Math.min(Math.abs(step.at - at), Math.abs((step.until ?? step.at) - at));
  return [...steps].sort((a, b) => far(a) - far(b))[0];
}

export function Chaos({ query }: { query: URLSearchParams }): React.JSX.Element {
  const { experiments } = useWorld();
  const change = useQueryChange();
  const why = useExperimentBar(true);
  const runs = [...experiments.runs.values()].filter((run) => run.kind !== 'test').reverse();
  const at = query.get('at') === null ? null : Number(query.get('at'));
  const asked = query.get('run') ?? (at === null ? null : String(nearest(experiments.steps(), at)?.run ?? ''));
  const shown = runs.find((run) => String(run.id) === asked) ?? runs[0];
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          Chaos <small>hurt nodes on purpose, and see who notices</small>
        </h1>
        {runs.length > 1 && (
          <label className="field">
            <span>Shown</span>
            <select value={shown?.id} onChange={(event) => change({ run: event.target.value, at: null }, 'push')}>
              {runs.map((run) => (
                <option key={run.id} value={run.id}>
                  {clock(run.started_unix_ms)} {run.command.replace('grapevine chaos ', '')}
                </option>
              ))}
            </select>
          </label>
        )}
      </div>
      {why && (
        <p className="banner" id="chaos-why">
          {withCode(why)}
        </p>
      )}
      {asked && experiments.known && String(shown?.id) !== asked && (
        <p className="banner">
          Run {asked} is no longer kept.{shown && ' This is the newest one.'}
        </p>
      )}
      <div className="experiments">
        <div>
          <ApplyForm why={why} />
          <SoakForm why={why} />
        </div>
        <div>
          {shown ? (
            <RunView run={shown} at={at} />
          ) : (
            <Empty>
              Nothing was done to these nodes yet. Choose a fault and apply it, or type `grapevine chaos run kill-node`.
            </Empty>
          )}
          <p>
            Faults are marked in the <Link to={href('topology')}>topology</Link>, in the{' '}
            <Link to={href('timeline')}>timeline</Link> and behind the lines of <Link to={href('charts')}>metrics</Link>
            .
          </p>
        </div>
      </div>
    </section>
  );
}
