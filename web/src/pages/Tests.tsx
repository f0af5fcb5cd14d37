// Named tests on the nodes that run: each with its runs, how long they took, and how the last one ended.

import { useState } from 'react';
import { clock, duration } from '../core/format';
import { testRunsOf, type TestRun } from '../live/experiments';
import { useWorld } from '../live/hooks';
import { Empty } from '../ui/Empty';
import { Table, type Column } from '../ui/Table';
import { withCode } from '../ui/Shell';
import { OutcomeBadge, StopButton, useExperimentBar, useWish } from './Chaos';

const RUNS_SHOWN = 12;

interface Row {
  name: string;
  summary: string;
  runs: TestRun[];
}

function Runs({ runs }: { runs: TestRun[] }): React.JSX.Element {
  return (
    <span className="test-runs">
      {runs.length}{' '}
      <span aria-hidden="true">
        {runs
          .slice(0, RUNS_SHOWN)
          .reverse()
          .map((run) => (run.outcome === 'passed' ? '●' : run.outcome === 'skipped' ? '○' : run.outcome ? '✕' : '◐'))
          .join('')}
      </span>
    </span>
  );
}

export function Tests(): React.JSX.Element {
  const { experiments } = useWorld();
  const [faults, setFaults] = useState(false);
  const why = useExperimentBar(faults);
  const { busy, error, send } = useWish();
  const done = testRunsOf(experiments.runs.values());
  const rows: Row[] = experiments.tests.map((test) => ({ ...test, runs: done.get(test.name) ?? [] }));
  const current = experiments.current?.kind === 'test' ? experiments.current : undefined;
  const last = [...experiments.runs.values()].reverse().find((run) => run.kind === 'test');
  const run = (tests: string[]): void => {
    if (!why && !busy) send('/api/experiments', { kind: 'test', tests, faults });
  };
  const columns: Column<Row>[] = [
    { key: 'name', name: 'Test', cell: (row) => <b>{row.name}</b> },
    { key: 'summary', minor: true, name: 'What it shows', wrap: true, cell: (row) => row.summary },
    {
      key: 'last',
      name: 'Last outcome',
      cell: ({ runs: [newest] }) =>
        newest ? <OutcomeBadge outcome={newest.outcome} none="running" /> : <span className="since">never run</span>,
    },
    {
      key: 'why',
      minor: true,
      name: 'When, and why',
      wrap: true,
      cell: ({ runs: [newest] }) =>
        newest
          ? `${clock(newest.at)}${newest.faults ? ', with faults' : ''}${newest.why === '' ? '' : `: ${newest.why}`}`
          : '–',
    },
    {
      key: 'took',
      minor: true,
      name: 'Took',
      number: true,
      cell: ({ runs }) => duration(runs.find((each) => each.took_ms !== null)?.took_ms ?? NaN),
    },
    { key: 'runs', minor: true, name: 'Runs', cell: (row) => <Runs runs={row.runs} /> },
    {
      key: 'run',
      name: 'Run it',
      cell: (row) => (
        <button
          type="button"
          aria-disabled={why !== null || busy}
          aria-label={`Run ${row.name}`}
          onClick={() => run([row.name])}
        >
          Run
        </button>
      ),
    },
  ];
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          Tests <small>on the nodes that run here</small>
        </h1>
        <div className="filters">
          <button type="button" className="toggle" aria-pressed={faults} onClick={() => setFaults(!faults)}>
            With faults
          </button>
          <button type="button" className="primary" aria-disabled={why !== null || busy} onClick={() => run([])}>
            {busy ? 'Waiting until they begin…' : 'Run all'}
          </button>
          {current && <StopButton run={current} />}
        </div>
      </div>
      {why && <p className="banner">{withCode(why)}</p>}
      {error && (
        <p className="problem" role="alert">
          {error}
        </p>
      )}
      {last?.state === 'ended' && last.why && <p className="said">The last run ended early: {last.why}</p>}
      {rows.length > 0 ? (
        <Table label="Tests" columns={columns} rows={rows} keyOf={(row) => row.name} tall />
      ) : (
        <Empty>
          {experiments.known
            ? `There is nothing to run: ${experiments.whyNoTests ?? 'no test is known'}.`
            : 'Which tests there are is not known: the supervisor of `grapevine up` tells, and has not answered yet.'}
        </Empty>
      )}
    </section>
  );
}
