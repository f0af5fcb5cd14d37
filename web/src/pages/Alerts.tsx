// What is wrong, what is not known, and what was wrong before. Without word from a source nothing is called well.

import { useState } from 'react';
import { messageOf, postJson, withParameters } from '../core/api';
import type { AlertRow, TimelineEvent } from '../core/contract';
import { age, clock } from '../core/format';
import { href } from '../core/route';
import { useFetched } from '../live/fetched';
import { useFreshness, useSeconds, useWorld } from '../live/hooks';
import { Choice } from '../ui/fields';
import { Empty, Problem } from '../ui/Empty';
import { Link } from '../ui/Link';
import { PlainTable } from '../ui/PlainTable';
import { Scroll } from '../ui/Scroll';
import { SeverityBadge } from '../ui/marks';
import { rightsText } from '../ui/Shell';
import { sourceIsUp, worstFirst } from './alertRules';
import { Remedy } from './VerdictBar';

const HOUR_MS = 3_600_000;
const ALERTS_SHOWN = 100;
const BEFORE_MS = 2000; // A death is told some time after it.

export function Alerts({ query }: { query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  const now = useSeconds() + store.clockAheadMs;
  const live = useFreshness().live && store.loaded;
  const wanted = query.get('severity') ?? '';
  const alerts = [...store.alerts.values()]
    .filter((alert) => wanted === '' || alert.severity === wanted)
    .sort(worstFirst);
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          Alerts <small>{store.alerts.size}</small>
        </h1>
        <div className="filters">
          <Choice query={query} name="severity" label="Severity" options={['critical', 'warning', 'info', 'unknown']} />
        </div>
      </div>
      {alerts.length === 0 ? (
        <Empty>
          {!live
            ? 'Not known: the console does not tell.'
            : wanted === ''
              ? 'No alert stands.'
              : 'No alert of that severity stands.'}
        </Empty>
      ) : (
        <ul className="alerts">
          {alerts.slice(0, ALERTS_SHOWN).map((alert) => (
            <Row key={alert.id} alert={alert} now={now} />
          ))}
        </ul>
      )}
      {alerts.length > ALERTS_SHOWN && (
        <p className="note">
          These are the worst {ALERTS_SHOWN} of {alerts.length}.{' '}
          <Link to={href('nodes', '', { state: 'trouble' })}>All nodes that are not well</Link>
        </p>
      )}
      <Sources />
      <Before />
    </section>
  );
}

// Leads to the picture of the moment before, where it is kept.
function Moment({ at }: { at: number }): React.JSX.Element {
  const store = useWorld();
  if (at < store.pastSinceMs || at < Date.now() + store.clockAheadMs - HOUR_MS) return <>{clock(at)}</>;
  const before = Math.max(at - BEFORE_MS, store.pastSinceMs);
  return (
    <Link to={href('timeline', '', { at: String(before) })} title="Show the moment before">
      {clock(at)}
    </Link>
  );
}

function Row({ alert, now }: { alert: AlertRow; now: number }): React.JSX.Element {
  const store = useWorld();
  const [error, setError] = useState<string | null>(null);
  const see = (): void => {
    postJson('/api/alerts/seen', { alert: alert.id }).catch((problem: unknown) => setError(messageOf(problem)));
  };
  return (
    <li className={alert.seen_unix_ms === null ? undefined : 'seen'}>
      <SeverityBadge severity={alert.severity} />
      <span className="said">
        {alert.text}
        {error && <span className="error"> {error}</span>}
      </span>
      <span className="since">
        <Moment at={alert.since_unix_ms} />, {age(now - alert.since_unix_ms)} ago
      </span>
      <Remedy alert={alert} />
      {alert.seen_unix_ms !== null ? (
        <small>seen at {clock(alert.seen_unix_ms)}</small>
      ) : (
        rightsText(store.readOnly, true, null) === null && (
          <button type="button" onClick={see} title="It stays, and is not counted any more">
            Seen
          </button>
        )
      )}
    </li>
  );
}

function Sources(): React.JSX.Element {
  const store = useWorld();
  return (
    <>
      <h2>Sources</h2>
      {store.sources.length === 0 ? (
        <p className="empty">No source has said anything yet: all is unknown.</p>
      ) : (
        <PlainTable
          label="Table of sources"
          rows={store.sources}
          keyOf={(source) => source.name}
          columns={[
            { name: 'Source', cell: (source) => source.name },
            {
              name: 'State',
              cell: (source) => (
                <span className={`badge tone-${sourceIsUp(source) ? 'ok' : 'quiet'}`}>
                  <span aria-hidden="true">{sourceIsUp(source) ? '●' : '?'}</span> {source.state}
                  {sourceIsUp(source) ? '' : ': unknown'}
                </span>
              ),
            },
            { name: 'Since', cell: (source) => clock(source.since_unix_ms) },
            { name: 'What it says', wrap: true, cell: (source) => source.text },
          ]}
        />
      )}
    </>
  );
}

function Before(): React.JSX.Element {
  const store = useWorld();
  const over = useFetched<{ events: TimelineEvent[] }>(
    withParameters('/api/timeline', { kind: 'alert_over', limit: 50 }),
    10_000,
  );
  const events = over.data?.events ?? [];
  return (
    <>
      <h2>Before</h2>
      {over.error ? (
        <Problem error={over.error} />
      ) : !over.data ? (
        <p>Asking…</p>
      ) : events.length === 0 ? (
        <p>No other alert stood for longer than two seconds, as far as the timeline reaches.</p>
      ) : (
        <Scroll label="Table of alerts that are over">
          <table className="plain">
            <tbody>
              {events.map((event) => (
                <tr key={event.seq}>
                  <td>
                    <Moment at={event.unix_ms} />
                  </td>
                  <td className="wrap">
                    {store.nodes.has(event.node) ? (
                      <Link to={href('nodes', event.node)}>{event.text}</Link>
                    ) : (
                      event.text
                    )}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </>
  );
}
