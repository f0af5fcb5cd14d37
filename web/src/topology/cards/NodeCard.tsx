// One node: how it is, what it uses of its budgets, its traffic, and its place in the tree. A short card has one line.

import { useState } from 'react';
import { age, fullLabel, inMesh, kib, millicores, ofBudget, perSecond } from '../../core/format';
import type { HeldNode, WorldStore } from '../../live/store';
import { actionsFor, Confirm, useActionBar } from '../../pages/Actions';
import { Meter, StateBadge, TypeMark } from '../../ui/marks';
import { standingOf } from '../links';
import { HEALTH, healthOf, isUntroubled, problemOf, runs } from '../looks';
import type { MessageRates } from './messageRates';

const OLD_MS = 60_000; // An idle node that cannot be asked says its load only when that changes.

export interface CardProps {
  node: HeldNode;
  store: WorldStore;
  full: boolean;
  title: (name: React.ReactNode) => React.ReactNode; // Makes a link or a button of its name.
  messages: MessageRates;
  withMesh?: boolean;
}

export function cardClass(node: HeldNode, store: WorldStore): string {
  return `card node-card edge-${HEALTH[healthOf(node)].tone}${store.hurtNodes.has(node.id) ? ' hurt' : ''}`;
}

export function NodeCard({ node, store, full, title, messages, withMesh }: CardProps): React.JSX.Element {
  const health = healthOf(node);
  const fault = store.hurtNodes.get(node.id);
  const measured =
    runs(node) && Number.isFinite(node.age_ms) && (node.state === 'member' || store.ageOf(node) < OLD_MS);
  const cpu = ofBudget(node.cpu_millicores, node.cpu_budget_millicores, millicores);
  const memory = ofBudget(node.memory_kib, node.memory_budget_kib, kib);
  const meters = [
    <Meter key="cpu" used={node.cpu_millicores} budget={node.cpu_budget_millicores} />,
    <Meter key="memory" used={node.memory_kib} budget={node.memory_budget_kib} />,
  ];
  return (
    <>
      <div className="card-title">
        <TypeMark type={node.type} />
        {title(<Name text={withMesh ? fullLabel(node) : inMesh(fullLabel(node), node.mesh)} />)}
        {fault && (
          <b className="ink-fault" role="img" aria-label={fault} title={fault}>
            ↯
          </b>
        )}
        {!full && isUntroubled(health) && (
          <span className="meters" title={`CPU ${cpu}, memory ${memory}`}>
            {meters}
          </span>
        )}
        {(full ? health === 'unasked' : health !== 'well') && (
          <b
            className={`ink-${HEALTH[health].tone}`}
            role="img"
            aria-label={HEALTH[health].words}
            title={HEALTH[health].words}
          >
            {HEALTH[health].sign}
          </b>
        )}
        {full && <Kill node={node} />}
      </div>
      {full && measured && (
        <div className="card-load" title={`As it said ${age(store.ageOf(node))} ago; m is a thousandth of a core`}>
          <span>CPU</span> {meters[0]} <span>{cpu}</span>
          <span>Mem</span> {meters[1]} <span>{memory}</span>
        </div>
      )}
      {full && (!isUntroubled(health) || !measured) ? (
        <div className="card-foot" title={node.issue}>
          <StateBadge node={node} />
          <p className={measured ? 'card-story short' : 'card-story'}>{problemOf(node)}</p>
        </div>
      ) : (
        full && <Traffic node={node} store={store} messages={messages} />
      )}
    </>
  );
}

// Where there is too little room, its end stays: that tells nodes apart.
function Name({ text }: { text: string }): React.JSX.Element {
  const dot = Math.max(0, text.lastIndexOf('.'));
  return (
    <>
      <span>{text.slice(0, dot)}</span>
      <span>{text.slice(dot)}</span>
    </>
  );
}

function Traffic({ node, store, messages }: Pick<CardProps, 'node' | 'store' | 'messages'>): React.JSX.Element {
  const [all, sent] = [store.history.rate(node.id) ?? NaN, store.history.rate(node.id, 'sent') ?? NaN];
  const rate = (value = NaN): React.ReactNode => (
    <b>{Number.isNaN(value) ? '–' : perSecond(Math.max(0, value)).replace('/s', '')}</b>
  );
  return (
    <div className="card-foot">
      <div className="card-traffic" title="Messages of applications, and of gossip, a second. A dash: not known.">
        <span>Msg/s</span>{' '}
        <span>
          <i className="in">in</i> {rate(messages.in)}
        </span>{' '}
        <span>
          <i className="out">out</i> {rate(messages.out)}
        </span>
        {Number.isNaN(all) && store.ageOf(node) > OLD_MS ? (
          <span className="card-age">Load: {age(store.ageOf(node)).split(' ', 2).join(' ')} old</span>
        ) : (
          <>
            <span>Gossip</span>{' '}
            <span>
              <i className="in">in</i> {rate(all - sent)}
            </span>{' '}
            <span>
              <i className="out">out</i> {rate(sent)}
            </span>
          </>
        )}
      </div>
      <Role id={node.id} store={store} />
    </div>
  );
}

function Role({ id, store }: { id: string; store: WorldStore }): React.JSX.Element | null {
  const { role, tree, peers, relayed } = standingOf(store, id);
  return (
    <span className="card-role">
      {relayed > 0 && (
        <b className="ink-relay" title={`${relayed} of ${peers} links go through a relay`}>
          ⇄{relayed}{' '}
        </b>
      )}
      {role && (
        <span className={`role role-${role}`} title={`${tree} of its ${peers} links carry gossip`}>
          {role}
        </span>
      )}
    </span>
  );
}

function Kill({ node }: { node: HeldNode }): React.JSX.Element | null {
  const [asked, setAsked] = useState(false);
  const can = useActionBar(node) === null && actionsFor(node).includes('kill');
  return (
    <>
      {can && (
        <button type="button" className="kill" aria-label={`Kill ${node.name}`} onClick={() => setAsked(true)}>
          Kill
        </button>
      )}
      {asked && <Confirm node={node} action="kill" onClose={() => setAsked(false)} />}
    </>
  );
}
