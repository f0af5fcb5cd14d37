// The first line of each page: how it stands, who is to blame, and what can be done about it at once.

import { useMemo, useState } from 'react';
import type { AlertRow } from '../core/contract';
import { age, microseconds, plural } from '../core/format';
import { href } from '../core/route';
import { useFreshness, useSeconds, useWorld } from '../live/hooks';
import { oddMessages, useMessages } from '../live/messages';
import type { HeldNode } from '../live/store';
import { Link } from '../ui/Link';
import { OverallBadge } from '../ui/marks';
import { actionsFor, Confirm, useActionBar, type Action } from './Actions';
import { summary } from './alertRules';
import { FaultNote } from './FaultNote';

export function VerdictBar(): React.JSX.Element {
  const store = useWorld();
  const { live } = useFreshness();
  const now = useSeconds() + store.clockAheadMs;
  const { overall, text, alert: key, since_unix_ms: since, seen } = summary(store, live);
  const alert = key === null ? undefined : store.alerts.get(key);
  return (
    <div className={`overall overall-${overall}`}>
      <p role="status">
        <OverallBadge overall={overall} /> <span className="said">{text}</span>
      </p>
      {since !== null && <span className="since">{age(now - since)} ago</span>}
      <Remedy alert={alert ?? null} of={text} />
      {overall !== 'well' && (
        <Link to={href('alerts')}>
          {alert ? 'All alerts' : seen > 0 ? 'Those that were seen' : 'Alerts and sources'}
        </Link>
      )}
      {live && !store.overlayLeftOut && store.relayed.size > 0 && (
        <Link to={href('paths', '', { path: 'relay' })} className="relayed">
          <span aria-hidden="true">⇄</span> {plural(store.relayed.size, 'link')} relayed
        </Link>
      )}
      {live && <OddMessages now={now} />}
      <FaultNote />
    </div>
  );
}

// All nodes can be members while what they send is late or lost.
function OddMessages({ now }: { now: number }): React.JSX.Element | null {
  const store = useWorld();
  const { messages } = useMessages();
  const odd = useMemo(() => oddMessages(messages, now), [messages, now]);
  if (!odd) return null;
  const what = [
    odd.failed > 0 && `${odd.failed} failed`,
    odd.slow > 0 && `${odd.slow} were slow, up to ${microseconds(odd.longest_us)}`,
  ];
  return (
    <p className="odd">
      Of {odd.of} traced messages in the last minute, {what.filter(Boolean).join(' and ')}; most of these went to{' '}
      {store.nameOf(odd.mostly)}.{' '}
      <Link to={href('messages', '', odd.failed > odd.slow ? { outcome: 'failed' } : { sort: '-latency' })}>
        See them
      </Link>
    </p>
  );
}

// What brings a node back, if anything here can.
export function remedyOf(node: HeldNode | undefined): Action | null {
  if (!node) return null;
  const actions = actionsFor(node);
  if (actions.includes('resume')) return 'resume';
  return node.process === 'ended' && actions.includes('restart') ? 'restart' : null;
}

// `of` is the sentence beside it, which may be about many nodes.
export function Remedy({ alert, of }: { alert: AlertRow | null; of?: string }): React.JSX.Element {
  const store = useWorld();
  const node = alert?.node ? store.nodes.get(alert.node) : undefined;
  // Who was asked about stays in the dialog, whatever becomes the worst meanwhile.
  const [asked, setAsked] = useState<{ node: HeldNode; action: Action } | null>(null);
  const why = useActionBar(node ?? null);
  const remedy = remedyOf(node);
  return (
    <>
      {node && <Link to={href('nodes', node.id)}>Show</Link>}
      {node && remedy && !why && (
        <button type="button" onClick={() => setAsked({ node, action: remedy })}>
          {remedy === 'resume' ? 'Resume' : 'Restart'}
          {of !== undefined && !of.includes(node.name) && ` ${node.name}`}
        </button>
      )}
      {asked && <Confirm node={asked.node} action={asked.action} onClose={() => setAsked(null)} />}
    </>
  );
}
