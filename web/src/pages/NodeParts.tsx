// Parts of a node's page that its own machine can tell: ledger, counters, traces, log.

import { useMemo } from 'react';
import type { NodeDetail as Detail, TraceSummary } from '../core/contract';
import { withParameters } from '../core/api';
import { bytes, clockMs, count, duration, nanoseconds } from '../core/format';
import { href } from '../core/route';
import { useFetched } from '../live/fetched';
import { Problem } from '../ui/Empty';
import { Link } from '../ui/Link';
import { PlainTable } from '../ui/PlainTable';
import { Scroll } from '../ui/Scroll';

export function Ledger({ ledger }: { ledger: NonNullable<Detail['ledger']> }): React.JSX.Element {
  const kinds = [...ledger.kinds].sort((a, b) => Number(b.state === 'broken') - Number(a.state === 'broken'));
  const broken = kinds.filter((each) => each.state === 'broken').length;
  return (
    <details className="part">
      <summary>
        Ledger <small>what lives in it{broken > 0 ? `; ${broken} limits are exceeded` : ''}</small>
      </summary>
      <PlainTable
        label="Table of the ledger"
        rows={kinds}
        keyOf={(each) => each.kind}
        columns={[
          { name: 'Kind', cell: (each) => each.kind },
          { name: 'Alive', number: true, cell: (each) => count(each.alive) },
          { name: 'Limit', number: true, cell: (each) => (each.limit === null ? '–' : count(each.limit)) },
          { name: 'Born', number: true, cell: (each) => count(each.born) },
          { name: 'Oldest', number: true, cell: (each) => (each.oldest_ms === null ? '–' : duration(each.oldest_ms)) },
          {
            name: 'Within it',
            cell: (each) =>
              each.state === 'broken' ? (
                <span className="badge tone-bad">✕ no: {each.invariant}</span>
              ) : each.state === 'ok' ? (
                'yes'
              ) : (
                '–'
              ),
          },
        ]}
      />
    </details>
  );
}

const PURPOSES = [
  ['data', 'Data of applications'],
  ['membership', 'Membership'],
  ['paths', 'Finding paths'],
  ['relaying', 'Relaying for others'],
  ['strangers', 'Strangers'],
] as const;

export function Traffic({ figures }: { figures: Record<string, number> }): React.JSX.Element {
  const of = (what: string, purpose: string): number => figures[`traffic.${what}.${purpose}`] ?? 0;
  const unsent = (figures['relay.bytes_offered'] ?? 0) - (figures['relay.bytes_sent'] ?? 0);
  return (
    <details className="part" open>
      <summary>
        Traffic <small>by purpose, since its start</small>
      </summary>
      <PlainTable
        label="Table of traffic"
        rows={PURPOSES.filter(([purpose]) => `traffic.sent.${purpose}` in figures)}
        keyOf={([purpose]) => purpose}
        columns={[
          { name: 'Purpose', cell: ([, title]) => title },
          { name: 'Sent', number: true, cell: ([purpose]) => bytes(of('sent', purpose)) },
          { name: 'Received', number: true, cell: ([purpose]) => bytes(of('received', purpose)) },
          { name: 'Handshakes', number: true, cell: ([purpose]) => count(of('handshakes', purpose)) },
        ]}
      />
      {unsent > 0 && <p>{bytes(unsent)} of these have not left the host: their relay was unreachable or too slow.</p>}
    </details>
  );
}

export function Figures({ figures }: { figures: Record<string, number> }): React.JSX.Element {
  const rows = useMemo(() => Object.entries(figures).sort(([a], [b]) => (a < b ? -1 : 1)), [figures]);
  return (
    <details className="part">
      <summary>
        Counters <small>{rows.length}</small>
      </summary>
      <div
        className="scroll"
        style={{ maxHeight: 320, overflowY: 'auto' }}
        tabIndex={0}
        role="region"
        aria-label="Counters"
      >
        <table className="plain">
          <tbody>
            {rows.map(([name, value]) => (
              <tr key={name}>
                <th scope="row" className="mono">
                  {name}
                </th>
                <td className="number">{name.includes('bytes') ? bytes(value) : count(value)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </details>
  );
}

export function Spans({ name }: { name: string }): React.JSX.Element {
  const traces = useFetched<{ traces: TraceSummary[] }>(withParameters('/api/traces', { node: name, limit: 12 }), 5000);
  return (
    <section>
      <h2>Recent traces</h2>
      {traces.error && <Problem error={traces.error} />}
      {traces.data?.traces.length === 0 && <p>None. Its telemetry goes elsewhere, or nothing happened.</p>}
      <Scroll label="Table of recent traces">
        <table className="plain">
          <tbody>
            {(traces.data?.traces ?? []).map((trace) => (
              <tr key={trace.trace_id}>
                <td>
                  <Link to={href('traces', trace.trace_id)}>{trace.name}</Link>{' '}
                  {trace.errors > 0 && <span className="badge tone-bad">✕ {trace.errors}</span>}
                </td>
                <td className="number">{clockMs(trace.start_unix_us / 1000)}</td>
                <td className="number">{nanoseconds(trace.duration_ns)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </section>
  );
}

export function Log({ id }: { id: string }): React.JSX.Element {
  const log = useFetched<{ lines: string[] }>(`/api/nodes/${encodeURIComponent(id)}/log?lines=200`, 3000);
  return (
    <section className="whole">
      <h2>Log</h2>
      {log.error ? (
        <Problem error={log.error} />
      ) : (
        <pre className="log" tabIndex={0} role="region" aria-label="Log">
          {(log.data?.lines ?? []).join('\n') || 'It has written nothing.'}
        </pre>
      )}
    </section>
  );
}
