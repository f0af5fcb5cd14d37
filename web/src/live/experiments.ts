// Faults, soaks and tests that were done to the nodes: what the server remembers, and what the stream adds. From their
// events come the marks in the topology, the timeline and the charts.

import type { ExperimentEvent, ExperimentNews, ExperimentRun, Experiments, Primitive } from '../core/contract';

const RUNS_MAX = 50; // As the supervisor keeps them.
const EVENTS_MAX = 4000; // Of one run, as the supervisor keeps them.

export interface HeldRun extends ExperimentRun {
  events: ExperimentEvent[]; // Oldest first.
}

export interface Noticed {
  observer: string;
  subject: string;
  after_ms: number;
}

// One fault, or several at a time, from its begin to the judgement.
export interface Step {
  run: number;
  step: number;
  at: number; // unix_ms; of one that was skipped: when that was said.
  faults: string[];
  targets: string[];
  applied: boolean; // Something was done.
  control: boolean; // Nothing was to be done.
  noticed: Noticed[];
  until: number | null; // unix_ms of its end; null while it is at work.
  healed_ms: number | null;
  verdict: string | null;
  why: string;
}

function texts(value: unknown): string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

export function stepsOf(run: HeldRun): Step[] {
  const steps = new Map<number, Step>();
  for (const event of run.events) {
    if (event.step === undefined) continue;
    const step = steps.get(event.step) ?? {
      run: run.id,
      step: event.step,
      at: event.at,
      faults: [],
      targets: [],
      applied: false,
      control: false,
      noticed: [],
      until: null,
      healed_ms: null,
      verdict: null,
      why: '',
    };
    steps.set(event.step, step);
    if (event.faults !== undefined) step.faults = texts(event.faults);
    if (event.event === 'applied') {
      step.targets = texts(event.targets);
      step.control = event.control === true;
      step.applied = !step.control;
    } else if (event.event === 'noticed') {
      const { observer = '', subject = '', after_ms = 0 } = event;
      step.noticed.push({ observer, subject, after_ms });
    } else if (event.event === 'reverted') step.until = event.at;
    else if (event.event === 'healed') step.healed_ms = event.after_ms ?? null;
    else if (event.event === 'judged') {
      step.verdict = event.verdict ?? null;
      step.why = event.why ?? '';
      step.until ??= event.at;
    }
  }
  // Faults end with their command, whatever ended that.
  for (const step of steps.values()) step.until ??= run.ended_unix_ms;
  return [...steps.values()];
}

export interface TestRun {
  run: number;
  at: number; // When it ended; while it runs: when it began.
  outcome: string | null; // null: it runs.
  faults: boolean;
  why: string;
  took_ms: number | null;
}

// Of each test its runs, the newest first.
export function testRunsOf(runs: Iterable<HeldRun>): Map<string, TestRun[]> {
  const out = new Map<string, TestRun[]>();
  for (const run of runs) {
    const begun = new Map<string, TestRun>();
    for (const { event, at, test, outcome, faults, why, took_ms } of run.events) {
      if (test === undefined) continue;
      if (event === 'test_ended') {
        const one = begun.get(test);
        if (one) Object.assign(one, { at, outcome: outcome ?? 'failed', why: why ?? '', took_ms: took_ms ?? null });
      } else if (event === 'test_began') {
        const soFar = run.state === 'ended' ? 'broken off' : null;
        const one = { run: run.id, at, outcome: soFar, faults: faults === true, why: '', took_ms: null };
        begun.set(test, one);
        out.set(test, [one, ...(out.get(test) ?? [])]);
      }
    }
  }
  return out;
}

// Who is hurt by the faults of a moment.
export interface Hurt {
  nodes: Map<string, string>; // By name: the fault.
  pairs: [string, string, string][]; // Two names, whose link is hurt; the fault.
}

export class ExperimentLog {
  known = false;
  allowsFaults = false;
  primitives: Primitive[] = [];
  tests: Experiments['tests'] = [];
  whyNoTests: string | null = null;
  readonly runs = new Map<number, HeldRun>(); // Oldest first.
  revision = 0;

  private kept: { revision: number; steps: Step[] } = { revision: -1, steps: [] };

  replace(answer: Experiments): void {
    const newest = Math.max(0, ...answer.runs.map((run) => run.started_unix_ms));
    const before = [...this.runs.values()];
    this.runs.clear();
    for (const run of answer.runs) {
      const known = before.find((each) => each.id === run.id && each.started_unix_ms === run.started_unix_ms);
      this.runs.set(run.id, { ...run, events: merged(run.events ?? [], known?.events ?? []) });
    }
    // What the stream told while the answer was on its way.
    for (const run of before) if (run.started_unix_ms > newest) this.runs.set(run.id, run);
    this.allowsFaults = answer.allows_faults;
    this.primitives = answer.primitives;
    this.tests = answer.tests;
    this.whyNoTests = answer.why_no_tests;
    this.known = true;
    this.revision += 1;
  }

  // Whatever was at work may have ended unseen.
  forget(): void {
    this.runs.clear();
    this.known = false;
    this.revision += 1;
  }

  add(told: ExperimentNews[]): void {
    for (const { run, news } of told) {
      const known = this.runs.get(run.id);
      const events = known?.started_unix_ms === run.started_unix_ms ? known.events : [];
      this.runs.set(run.id, { ...run, events: news ? merged(events, [news]) : events });
    }
    for (const id of [...this.runs.keys()].slice(0, -RUNS_MAX)) this.runs.delete(id);
    this.revision += 1;
  }

  get current(): HeldRun | undefined {
    return [...this.runs.values()].find((run) => run.state !== 'ended');
  }

  // Of all runs, oldest first.
  steps(): Step[] {
    if (this.kept.revision !== this.revision)
      this.kept = { revision: this.revision, steps: [...this.runs.values()].flatMap(stepsOf) };
    return this.kept.steps;
  }

  // Faults that were at work at some time of this span.
  between(fromMs: number, toMs: number): Step[] {
    return this.steps().filter((step) => step.applied && step.at <= toMs && (step.until ?? Infinity) >= fromMs);
  }

  hurtAt(unixMs: number): Hurt {
    const hurt: Hurt = { nodes: new Map(), pairs: [] };
    for (const step of this.between(unixMs, unixMs)) this.mark(step, hurt);
    return hurt;
  }

  // By what is at work now, whatever the clocks say.
  hurtNow(): Hurt {
    const hurt: Hurt = { nodes: new Map(), pairs: [] };
    for (const step of this.steps()) if (step.applied && step.until === null) this.mark(step, hurt);
    return hurt;
  }

  private mark(step: Step, hurt: Hurt): void {
    for (const fault of step.faults) {
      const [name, ...words] = fault.split(' ');
      const targets = words.filter((word) => step.targets.includes(word));
      for (const target of targets) hurt.nodes.set(target, fault);
      const [one, other] = targets;
      const ofLink = this.primitives.some((each) => each.name === name && each.targets === 2);
      if (ofLink && one && other) hurt.pairs.push([one, other, fault]);
    }
  }
}

// Each event once; `at` never goes back within a run.
function merged(old: ExperimentEvent[], added: ExperimentEvent[]): ExperimentEvent[] {
  const seen = new Set(old.map((event) => JSON.stringify(event)));
  const fresh = added.filter((event) => !seen.has(JSON.stringify(event)));
  return fresh.length === 0 ? old : [...old, ...fresh].sort((a, b) => a.at - b.at).slice(-EVENTS_MAX);
}
