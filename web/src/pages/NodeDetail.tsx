// One node: the row of the directory, and what the node answers about itself.

import { useEffect } from 'react';
import type { NodeDetail as Detail } from '../core/contract';
import { age, count, dateAndClock, duration, microseconds, perSecond } from '../core/format';
import { href } from '../core/route';
import { useFetched } from '../live/fetched';
import { useSeconds, useWorld } from '../live/hooks';
import { useOverlay } from '../live/overlay';
import type { HeldNode, WorldStore } from '../live/store';
import { pairOf, pathText } from '../topology/links';
import { LINKS, roleOf } from '../topology/looks';
import { Empty, Problem } from '../ui/Empty';
import { Link } from '../ui/Link';
import { Scroll } from '../ui/Scroll';
import { PathName, StateBadge, TypeName } from '../ui/marks';
import { NodeActions } from './Actions';
import { Figures, Ledger, Log, Spans, Traffic } from './NodeParts';
import { Loads, Story } from './NodeStory';
import { natText, Paths } from './NodePaths';
import { Budget, knownText } from './Nodes';

export function NodeDetail({ id }: { id: string }): React.JSX.Element {
  const store = useWorld();
  const now = useSeconds();
  const detail = useFetched<Detail>(`/api/nodes/${encodeURIComponent(id)}`, 3000);
  const node = store.nodes.get(id) ?? [...store.nodes.values()].find((each) => each.name === id);
  const row = node ?? (detail.data ? { ...detail.data, received: performance.now(), issue: undefined } : undefined);
  const lacking = useOverlay(store, { node: row?.id ?? null });
  const state = `${row?.state} ${row?.process}`;
  useEffect(() => detail.again(), [state]); // What was told of it before is over.
  if (!row) {
    return (
      <section className="page" aria-labelledby="title">
        <h1 id="title">Node</h1>
        {detail.error ? (
          <Problem error={detail.error} />
        ) : store.loaded && !detail.loading ? (
          <Empty>It is not known. `grapevine why NAME` may know what became of it.</Empty>
        ) : (
          <p>Asking…</p>
        )}
      </section>
    );
  }
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          {row.host ? `${row.host} (${row.name})` : row.name} <StateBadge node={row} />
        </h1>
        <div className="filters">
          <Link to={href('topology', '', { node: row.id, mesh: row.mesh })}>In the topology</Link>
          <Link to={href('timeline', '', { node: row.id })}>Timeline</Link>
          <Link to={href('boot', '', { node: row.name })}>Boot</Link>
        </div>
      </div>
      <NodeActions node={row} />
      <div className="detail" style={{ marginTop: 12 }}>
        <Story row={row} why={detail.data?.why ?? null} loading={detail.loading} />
        {detail.error && (
          <section className="whole">
            <Problem error={detail.error} />
          </section>
        )}
        {lacking && (
          <section className="whole">
            <Problem error={lacking} />
          </section>
        )}
        <Loads row={row} store={store} />
        {(row.supervised || row.profile) && <Log id={row.id} />}
        <Facts row={row} store={store} now={now} detail={detail.data} />
        <Links row={row} store={store} detail={detail.data} />
        {detail.data?.why && <Paths why={detail.data.why} />}
        <Spans name={row.name} />
        {!row.profile && row.why_silent && (
          <section>
            <h2>It does not answer</h2>
            <p>So its counters, ledger and log are not shown. {row.why_silent}</p>
          </section>
        )}
        {detail.data?.ledger && <Ledger ledger={detail.data.ledger} />}
        {detail.data?.status?.counters && <Traffic figures={detail.data.status.counters} />}
        {detail.data?.status?.counters && <Figures figures={detail.data.status.counters} />}
      </div>
    </section>
  );
}

function Facts({
  row,
  store,
  now,
  detail,
}: {
  row: HeldNode;
  store: WorldStore;
  now: number;
  detail: Detail | undefined;
}): React.JSX.Element {
  const rate = store.history.rate(row.id);
  return (
    <section>
      <h2>What it says of itself</h2>
      <dl className="facts">
        <dt>type</dt>
        <dd>
          <TypeName type={row.type} />
        </dd>
        <dt>mesh</dt>
        <dd>{row.mesh}</dd>
        <dt>version</dt>
        <dd>{row.version || 'unknown'}</dd>
        <dt>id</dt>
        <dd className="mono">{row.id}</dd>
        <dt>addresses</dt>
        <dd>
          {row.addrs.map((addr) => (
            <div key={addr} className="mono">
              {addr}
            </div>
          ))}
        </dd>
        <dt>NAT</dt>
        <dd>{detail ? natText(detail.network) : '…'}</dd>
        {detail?.network?.relays?.map(({ url, state }) => [
          <dt key={url}>relay</dt>,
          <dd key={`${url}:`}>
            {url}, {state}
          </dd>,
        ])}
        <dt>CPU</dt>
        <dd>
          <Budget store={store} node={row} what="cpu" />
        </dd>
        <dt>memory</dt>
        <dd>
          <Budget store={store} node={row} what="memory" />
        </dd>
        <dt>gossip</dt>
        <dd>
          {count(row.messages_sent)} sent, {count(row.messages_received)} received
          {rate === null ? '' : `, ${perSecond(rate, 'messages')}`}
        </dd>
        <dt>started</dt>
        <dd>
          {dateAndClock(row.started_unix_ms)} ({duration(now + store.clockAheadMs - row.started_unix_ms)} ago, by its
          own clock)
        </dd>
        <dt>last update</dt>
        <dd>{age(store.ageOf(row))} ago</dd>
        <dt>learned through</dt>
        <dd>
          {knownText(row)}, reported by {store.nameOf(row.source)}
        </dd>
        {row.process && (
          <>
            <dt>process</dt>
            <dd>
              {row.process}
              {detail?.status?.pid ? `, pid ${detail.status.pid}` : ''}
            </dd>
          </>
        )}
        {row.suspected_by.length > 0 && (
          <>
            <dt>{row.state === 'dead' ? 'declared dead by' : 'suspected by'}</dt>
            <dd>{row.suspected_by.map((who) => store.nodes.get(who)?.name ?? who.slice(0, 10)).join(', ')}</dd>
          </>
        )}
      </dl>
    </section>
  );
}

function Links({
  row,
  store,
  detail,
}: {
  row: HeldNode;
  store: WorldStore;
  detail: Detail | undefined;
}): React.JSX.Element {
  const told = new Map((detail?.status?.neighbors ?? []).map((each) => [each.id, each]));
  const links = store.linksOf(row.id).filter((link) => link.kind === 'overlay');
  return (
    <section>
      <h2>Neighbours {store.knowsLinksOf(row.id) && <small>{links.length}</small>}</h2>
      {links.length === 0 ? (
        <p>{store.knowsLinksOf(row.id) ? 'No node lists it as a neighbour.' : 'Not loaded yet.'}</p>
      ) : (
        <Scroll label="Table of neighbours">
          <table className="plain">
            <thead>
              <tr>
                <th scope="col">Node</th>
                <th scope="col">Role</th>
                <th scope="col">Path</th>
                <th scope="col" className="number">
                  Round trip
                </th>
                <th scope="col" className="number">
                  Silent
                </th>
              </tr>
            </thead>
            <tbody>
              {links.map((link) => {
                const other = link.a === row.id ? link.b : link.a;
                const more = told.get(other);
                return (
                  <tr key={other}>
                    <td>
                      <Link to={href('nodes', other)}>{store.nodes.get(other)?.name ?? other.slice(0, 10)}</Link>
                    </td>
                    <td>
                      <Link to={href('paths', '', { mesh: row.mesh, link: pairOf(link) })}>
                        {LINKS[roleOf(link)].words}
                      </Link>
                    </td>
                    <td>
                      <PathName path={more?.remote ?? pathText(link)} />
                    </td>
                    <td className="number">{more ? microseconds(more.rtt_us) : '–'}</td>
                    <td className="number">{more ? duration(more.silence_ms) : '–'}</td>
                  </tr>
                );
              })}
            </tbody>
          </table>
        </Scroll>
      )}
    </section>
  );
}
