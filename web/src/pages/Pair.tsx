// Whether one node reaches another: ping, path and `why`, all as the first of them sees it.

import { withParameters } from '../core/api';
import type { Pair as Answer } from '../core/contract';
import { microseconds } from '../core/format';
import { useQueryChange } from '../core/route';
import { useFetched } from '../live/fetched';
import { useWorld } from '../live/hooks';
import type { HeldNode } from '../live/store';
import { Badge, PathName } from '../ui/marks';
import { Paths } from './NodePaths';
import { Events } from './NodeStory';

const EVERY_MS = 5000;
const SUGGESTED_MAX = 100;

function NodeField({ query, name, label }: { query: URLSearchParams; name: string; label: string }): React.JSX.Element {
  const change = useQueryChange();
  const text = query.get(name) ?? '';
  const names = [...useWorld().nodes.values()].map((node) => node.name).filter((each) => each.includes(text));
  return (
    <label className="field node-field">
      <span>{label}</span>
      <input
        type="search"
        list={`${name}-nodes`}
        value={text}
        placeholder="name of a node"
        onChange={(event) => change({ [name]: event.target.value })}
      />
      <datalist id={`${name}-nodes`}>
        {names
          .slice(0, SUGGESTED_MAX)
          .sort()
          .map((each) => (
            <option key={each} value={each} />
          ))}
      </datalist>
    </label>
  );
}

export function Pair({ query }: { query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  const change = useQueryChange();
  const [first, second] = [query.get('from'), query.get('to')];
  const [from, to] = [first, second].map((name) => (name ? store.nodes.get(store.idOf(name)) : undefined));
  return (
    <section className="pair" aria-label="Between two nodes">
      <div className="filters">
        <NodeField query={query} name="from" label="Ping from" />
        <NodeField query={query} name="to" label="to" />
        <button type="button" onClick={() => change({ from: second, to: first }, 'push')}>
          Swap
        </button>
        {first && second && store.loaded && (!from || !to) && <small>No node is called {from ? second : first}.</small>}
      </div>
      {from && to && <Result key={`${from.id} ${to.id}`} from={from} to={to} />}
    </section>
  );
}

function Result({ from, to }: { from: HeldNode; to: HeldNode }): React.JSX.Element {
  const { data, error } = useFetched<Answer>(withParameters('/api/pair', { from: from.id, to: to.id }), EVERY_MS);
  if (error) {
    return (
      <p className="said" role="status">
        <Badge tone="quiet" sign="?">
          unknown
        </Badge>{' '}
        {error}. On its machine, type{' '}
        <code>
          grapevine why {to.name} --node {from.name}
        </code>
      </p>
    );
  }
  if (!data) return <p role="status">Asking {from.name}…</p>;
  const { ping, ping_error: failure, why } = data;
  const path = why.connections?.find((each) => each.state === 'up')?.remote;
  return (
    <div className="detail">
      <section>
        <h2>
          {to.name} <small>as {why.by} sees it</small>
        </h2>
        <p className="said" role="status">
          {ping ? (
            <>
              <Badge tone="ok" sign="●">
                answers
              </Badge>{' '}
              in {microseconds(ping.rtt_us)}
              {path && (
                <>
                  , {!path.startsWith('relay ') && 'directly at '}
                  <PathName path={path} />
                </>
              )}
            </>
          ) : (
            <>
              <Badge tone="bad" sign="✕">
                no answer
              </Badge>{' '}
              {failure}
            </>
          )}
        </p>
        <p className="said">{why.verdict}.</p>
        <Events why={why} />
      </section>
      <Paths why={why} />
    </div>
  );
}
