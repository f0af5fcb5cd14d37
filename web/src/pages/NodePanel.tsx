// The selected node beside the topology: the same as under the pointer, with its links and the way to its page.

import { microseconds, perSecond } from '../core/format';
import { href, useQueryChange } from '../core/route';
import { useWorld } from '../live/hooks';
import { linkKey, type WorldStore } from '../live/store';
import { otherEnd, pairOf, shownAs } from '../topology/links';
import { isFailing, LINKS } from '../topology/looks';
import { NodeFacts } from '../topology/Tip';
import { Link } from '../ui/Link';
import { NodeActions } from './Actions';

export function Panel({
  label,
  onClose,
  children,
}: {
  label: string;
  onClose: () => void;
  children: React.ReactNode;
}): React.JSX.Element {
  return (
    <aside className="panel node-panel" aria-label={label}>
      <button type="button" className="close" onClick={onClose} aria-label="Close">
        ✕
      </button>
      {children}
    </aside>
  );
}

export function NodePanel({
  id,
  store,
  onClose,
}: {
  id: string;
  store: WorldStore;
  onClose: () => void;
}): React.JSX.Element {
  const present = useWorld();
  const change = useQueryChange();
  const node = store.nodes.get(id);
  const links = store
    .linksOf(id)
    .sort((x, y) => (store.nameOf(otherEnd(x, id)) < store.nameOf(otherEnd(y, id)) ? -1 : 1));
  return (
    <Panel label="Selected node" onClose={onClose}>
      {node ? <NodeFacts node={node} store={store} /> : <p className="subject">This node is not known any more.</p>}
      {node && store === present && <NodeActions key={id} node={node} />}
      <p className="ways">
        <Link to={href('nodes', id)}>Details</Link>
        <Link to={href('timeline', '', { node: id })}>Timeline</Link>
        <Link to={href('messages', '', { q: store.nameOf(id) })}>Messages</Link>
      </p>
      <h2>
        Links <small>{store.knowsLinksOf(id) ? links.length : 'not loaded'}</small>
      </h2>
      <ul className="links">
        {links.map((link) => (
          <li key={linkKey(link)}>
            <button
              type="button"
              className="as-link"
              onClick={() => change({ link: pairOf(link), node: null }, 'push')}
            >
              {store.nameOf(otherEnd(link, id))}
            </button>
            <small>
              {link.kind === 'delivery'
                ? perSecond(link.rate ?? 0, 'traced messages')
                : LINKS[shownAs(store, link)].words}
              {isFailing(link) && <b className="ink-bad">, some fail</b>}
              {link.rtt_us !== undefined && `, ${microseconds(link.rtt_us)}`}
            </small>
          </li>
        ))}
      </ul>
    </Panel>
  );
}
