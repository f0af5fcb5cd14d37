// How the packets between nodes go: directly or through a relay, and how long they take.

import type { LinkRow } from '../core/contract';
import { microseconds, plural } from '../core/format';
import { useQueryChange } from '../core/route';
import { useWorld } from '../live/hooks';
import { useMessages } from '../live/messages';
import { useOverlay } from '../live/overlay';
import { linkKey } from '../live/store';
import { endsOf, pairOf, pathText } from '../topology/links';
import { isFailing, LINKS, roleOf } from '../topology/looks';
import { Empty, Problem } from '../ui/Empty';
import { Choice, TextFilter } from '../ui/fields';
import { useEscape } from '../ui/keys';
import { Badge, PathName } from '../ui/marks';
import { Table, type Column } from '../ui/Table';
import { LinkPanel } from './LinkPanel';
import { Pair } from './Pair';
import { meshesOf } from './Topology';

const FAR_US = 100_000;

const wayOf = (link: LinkRow): string => (link.relay ? 'relay' : link.rtt_us === undefined ? 'unknown' : 'direct');

export function Paths({ query }: { query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  const change = useQueryChange();
  const [mesh, way, text] = ['mesh', 'path', 'q'].map((name) => query.get(name) ?? '') as [string, string, string];
  const lacking = useOverlay(store, { mesh });
  const ends = endsOf(query.get('link'));
  const letGo = (): void => change({ link: null }, 'push');
  useEscape(letGo);
  const { messages } = useMessages();
  // The path between meshes is that of the last message that took it.
  const withPath = (link: LinkRow): LinkRow => {
    const last =
      link.kind === 'delivery' &&
      !isFailing(link) &&
      messages.find((each) => each.outcome === 'acknowledged' && pairOf({ a: each.from, b: each.to }) === pairOf(link));
    if (!last || !last.path) return link;
    return {
      ...link,
      rtt_us: last.latency_us,
      ...(last.path.startsWith('relay ') && { relay: last.path.slice('relay '.length) }),
    };
  };
  const nameOf = (link: LinkRow): string => `${store.nameOf(link.a)} – ${store.nameOf(link.b)}`;
  const faultOf = (link: LinkRow): string | undefined =>
    store.hurtLinks.get(linkKey(link)) ?? store.hurtNodes.get(link.a) ?? store.hurtNodes.get(link.b);
  const all = [...store.links.values()]
    .filter((link) => mesh === '' || [link.a, link.b].some((id) => store.nodes.get(id)?.mesh === mesh))
    .map(withPath)
    .sort((x, y) => (nameOf(x) < nameOf(y) ? -1 : 1));
  const rows = all.filter(
    (link) =>
      (way === '' || wayOf(link) === way) &&
      `${nameOf(link)} ${link.relay ?? ''}`.toLowerCase().includes(text.toLowerCase()),
  );
  const taking = (which: string): number => all.filter((link) => wayOf(link) === which).length;
  const columns: Column<LinkRow>[] = [
    {
      key: 'link',
      name: 'Between',
      wrap: true,
      sort: nameOf,
      cell: (link) => (
        <button type="button" className="as-link" onClick={() => change({ link: pairOf(link) }, 'push')}>
          {nameOf(link)}
        </button>
      ),
    },
    {
      key: 'path',
      name: 'Path',
      sort: (link) =>
        (isFailing(link) ? 8 : 0) +
        (link.relay ? 4 : 0) +
        (link.kind === 'delivery' ? 2 : 0) +
        ((link.rtt_us ?? 0) > FAR_US ? 1 : 0),
      cell: (link) => (
        <span className="short">
          {isFailing(link) ? (
            <Badge tone="bad" sign="✕">
              {LINKS.failing.words}
            </Badge>
          ) : (
            <PathName path={pathText(link)} />
          )}
        </span>
      ),
    },
    {
      key: 'rtt',
      name: 'Round trip',
      number: true,
      sort: (link) => link.rtt_us ?? -1,
      cell: (link) =>
        link.rtt_us === undefined ? (
          '–'
        ) : (
          <span title={link.kind === 'delivery' ? 'Of the last message, with its handler' : undefined}>
            {microseconds(link.rtt_us)}
          </span>
        ),
    },
    { key: 'role', name: 'Role', minor: true, sort: roleOf, cell: (link) => LINKS[roleOf(link)].words },
    {
      key: 'fault',
      name: 'Chaos',
      minor: true,
      sort: (link) => faultOf(link) ?? '',
      cell: (link) =>
        faultOf(link) ? (
          <Badge tone="fault" sign="↯">
            {faultOf(link)?.split(' ')[0]}
          </Badge>
        ) : (
          '–'
        ),
    },
  ];
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">
          Paths{' '}
          {store.knowsLinksOf(mesh) && (
            <small>
              {plural(all.length, 'link')}: {taking('direct')} direct, {taking('relay')} relayed
              {taking('unknown') > 0 && `, ${taking('unknown')} not known`}
            </small>
          )}
        </h1>
        <div className="filters">
          <TextFilter query={query} name="q" label="Find" placeholder="node, relay" />
          <Choice query={query} name="mesh" label="Mesh" options={meshesOf(store)} />
          <Choice
            query={query}
            name="path"
            label="Path"
            options={['direct', ['relay', 'relayed'], ['unknown', 'not known']]}
          />
        </div>
      </div>
      <Pair query={query} />
      {lacking && <Problem error={lacking} />}
      {taking('unknown') > 0 && (
        <p className="note">The path of a link is known if one of its ends answers the console.</p>
      )}
      <div className="stage">
        <div className="view">
          {store.overlayLeftOut && mesh === '' ? (
            <Empty>This fabric has too many links for one page. Choose a mesh.</Empty>
          ) : store.loaded && store.knowsLinksOf(mesh) && rows.length === 0 ? (
            <Empty>{all.length === 0 ? 'No node is known to have a neighbour.' : 'No link fits these filters.'}</Empty>
          ) : (
            <Table
              label="Links"
              columns={columns.filter(({ key }) => key !== 'fault' || store.supervisor.present)}
              rows={rows}
              keyOf={linkKey}
              query={query}
              first="-path"
              tall
            />
          )}
        </div>
        {ends && (
          <div className="side">
            <LinkPanel key={query.get('link')} ends={ends} store={store} onClose={letGo} />
          </div>
        )}
      </div>
    </section>
  );
}
