// All nodes, as a table or as cards.

import { useState } from 'react';
import { filterOf, passes, STATE_CHOICES } from '../core/filter';
import { fullLabel, age, kib, millicores, ofBudget, perSecond } from '../core/format';
import { href, useQueryChange } from '../core/route';
import { useSeconds, useWorld } from '../live/hooks';
import type { HeldNode, WorldStore } from '../live/store';
import { FULL_NODES_MAX } from '../topology/cards/cardLayout';
import { useMessageRates } from '../topology/cards/messageRates';
import { cardClass, NodeCard } from '../topology/cards/NodeCard';
import { standingOf } from '../topology/links';
import { healthRank, runs } from '../topology/looks';
import { Choice, TextFilter } from '../ui/fields';
import { Empty } from '../ui/Empty';
import { Link } from '../ui/Link';
import { Badge, StateBadge, TypeName } from '../ui/marks';
import { withCode } from '../ui/Shell';
import { Sparkline } from '../ui/Sparkline';
import { sortedRows, Table, type Column } from '../ui/Table';
import { useActionBar } from './Actions';
import { BootstrapDialog, SpawnDialog } from './Spawn';
import { meshesOf } from './Topology';

export function Budget({
  store,
  node,
  what,
}: {
  store: WorldStore;
  node: HeldNode;
  what: 'cpu' | 'memory';
}): React.JSX.Element {
  const cpu = what === 'cpu';
  const used = cpu ? node.cpu_millicores : node.memory_kib;
  const budget = cpu ? node.cpu_budget_millicores : node.memory_budget_kib;
  const text = cpu ? millicores : kib;
  const values = store.history.of(node.id).map((point) => (cpu ? point.cpu : point.memory));
  const over = budget > 0 && used > budget;
  if (!runs(node)) return <>–</>;
  return (
    <span className="budget">
      <Sparkline
        values={values}
        budget={budget}
        label={`${cpu ? 'CPU' : 'memory'} of ${node.name}, ${values.length} points`}
      />
      <span className={over ? 'over' : undefined}>
        {ofBudget(used, budget, text)}
        {over ? ' over' : ''}
      </span>
    </span>
  );
}

export function knownText(node: HeldNode): string {
  const via: Record<string, string> = {
    self: 'its own report',
    gossip: 'gossip',
    sync: 'comparing directories',
    watch: 'a gateway',
  };
  return via[node.known_via] ?? node.known_via;
}

function columnsOf(store: WorldStore): Column<HeldNode>[] {
  const part = (used: number, budget: number): number => (budget > 0 ? used / budget : -1);
  return [
    { key: 'name', name: 'Name', sort: fullLabel, cell: (n) => <Link to={href('nodes', n.id)}>{fullLabel(n)}</Link> },
    { key: 'type', minor: true, name: 'Type', sort: (n) => n.type, cell: (n) => <TypeName type={n.type} /> },
    {
      key: 'state',
      name: 'State',
      sort: (n) => healthRank(n),
      cell: (n) => (
        <span title={n.issue}>
          <StateBadge node={n} />{' '}
          {store.hurtNodes.has(n.id) && (
            <Badge tone="fault" sign="↯">
              fault
            </Badge>
          )}
        </span>
      ),
    },
    {
      key: 'cpu',
      minor: true,
      name: 'CPU / budget',
      sort: (n) => part(n.cpu_millicores, n.cpu_budget_millicores),
      cell: (n) => <Budget store={store} node={n} what="cpu" />,
    },
    {
      key: 'memory',
      minor: true,
      name: 'Memory / budget',
      sort: (n) => part(n.memory_kib, n.memory_budget_kib),
      cell: (n) => <Budget store={store} node={n} what="memory" />,
    },
    {
      key: 'rate',
      minor: true,
      name: 'Gossip',
      number: true,
      sort: (n) => store.history.rate(n.id) ?? -1,
      cell: (n) => {
        const rate = runs(n) ? store.history.rate(n.id) : null;
        return rate === null ? '–' : perSecond(rate);
      },
    },
    {
      key: 'peers',
      minor: true,
      name: 'Neighbours',
      number: true,
      sort: (n) => (runs(n) ? n.peers : -1),
      cell: (n) => {
        const { relayed } = standingOf(store, n.id);
        return !runs(n) ? (
          '–'
        ) : relayed === 0 ? (
          n.peers
        ) : (
          <>
            <Badge tone="relay" sign="⇄">
              {relayed} relayed
            </Badge>{' '}
            {n.peers}
          </>
        );
      },
    },
    {
      key: 'age',
      minor: true,
      name: 'Last update',
      number: true,
      sort: (n) => store.ageOf(n),
      cell: (n) => `${age(store.ageOf(n))} ago`,
    },
  ];
}

export function Nodes({ query }: { query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  useSeconds();
  const change = useQueryChange();
  const [asking, setAsking] = useState<'spawn' | 'bootstrap' | null>(null);
  const [said, setSaid] = useState('');
  const why = useActionBar(null);
  const filter = filterOf(query);
  const all = meshesOf(store).flatMap((mesh) => store.nodesOf(mesh));
  const rows = all.filter((node) => passes(node, filter));
  const columns = columnsOf(store);
  const cards = query.get('view') === 'cards';
  const done = (text: string): void => {
    setAsking(null);
    setSaid(text);
  };
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          Nodes <small>{rows.length === all.length ? all.length : `${rows.length} of ${all.length}`}</small>
        </h1>
        <div className="filters">
          <TextFilter query={query} name="q" label="Find" placeholder="name, id, address" />
          <Choice query={query} name="mesh" label="Mesh" options={meshesOf(store)} />
          <Choice query={query} name="type" label="Type" options={store.types.keys().sort()} />
          <Choice query={query} name="state" label="State" options={STATE_CHOICES} />
          <button
            type="button"
            className="toggle"
            aria-pressed={cards}
            onClick={() => change({ view: cards ? null : 'cards' }, 'push')}
          >
            Cards
          </button>
        </div>
      </div>
      <div className="actions" style={store.supervisor.present ? { marginBottom: 10 } : { display: 'none' }}>
        <button
          type="button"
          className="primary"
          aria-disabled={why !== null}
          onClick={() => {
            if (!why) setAsking('spawn');
          }}
        >
          Spawn…
        </button>
        <button
          type="button"
          aria-disabled={why !== null}
          onClick={() => {
            if (!why) setAsking('bootstrap');
          }}
        >
          Bootstrap…
        </button>
        <span className="done" role="status">
          {said}
        </span>
        {why && <p className="why">{withCode(why)}</p>}
      </div>
      {asking === 'spawn' && <SpawnDialog onClose={done} />}
      {asking === 'bootstrap' && <BootstrapDialog onClose={done} />}
      {store.loaded && all.length === 0 ? (
        <Empty>No node is known. Start some: `grapevine up`, or one: `broker --mesh demo`.</Empty>
      ) : rows.length === 0 && store.loaded ? (
        <Empty>No node fits these filters.</Empty>
      ) : cards ? (
        <Cards store={store} columns={columns} rows={rows} order={query.get('sort') ?? 'state'} />
      ) : (
        <Table label="Nodes" columns={columns} rows={rows} keyOf={(node) => node.id} query={query} first="state" tall />
      )}
    </section>
  );
}

const CARDS_MAX = 200;

function Cards({
  store,
  columns,
  rows,
  order,
}: {
  store: WorldStore;
  columns: Column<HeldNode>[];
  rows: HeldNode[];
  order: string;
}): React.JSX.Element {
  const messagesOf = useMessageRates(store.nodes.size <= FULL_NODES_MAX ? '' : null);
  const nodes = sortedRows(rows, columns, order).slice(0, CARDS_MAX);
  return (
    <>
      <ul className="cards">
        {nodes.map((node) => (
          <li key={node.id} className={cardClass(node, store)}>
            <NodeCard
              node={node}
              store={store}
              full
              withMesh
              messages={messagesOf(node.id)}
              title={(name) => (
                <Link className="card-name" to={href('nodes', node.id)}>
                  {name}
                </Link>
              )}
            />
          </li>
        ))}
      </ul>
      {rows.length > nodes.length && (
        <p>
          The first {nodes.length} of {rows.length}; narrow it by the filters, or use the table.
        </p>
      )}
    </>
  );
}
