// The search that `/` opens, and the list of keys that `?` opens.

import { useEffect, useMemo, useRef, useState } from 'react';
import type { MetricSummary } from '../core/contract';
import { href, navigate } from '../core/route';
import { useFetched } from '../live/fetched';
import { useFreshness, useWorld } from '../live/hooks';
import { Facts } from '../topology/Tip';
import { Dialog } from '../ui/Dialog';
import { useKeys } from '../ui/keys';
import { StateBadge } from '../ui/marks';
import { PAGE_NAMES } from '../ui/pageNames';
import { find } from './find';

const CHORD_MS = 1500; // After `g`.

// The focus goes to the new page, so that Tab begins there.
function go(to: string): void {
  navigate(to);
  window.setTimeout(() => document.getElementById('main')?.focus());
}

export function Search(): React.JSX.Element {
  const [open, setOpen] = useState<'search' | 'keys' | null>(null);
  const chordAt = useRef(-Infinity);
  useKeys((key) => {
    const page = performance.now() - chordAt.current < CHORD_MS && PAGE_NAMES.find((each) => each.key === key)?.page;
    chordAt.current = key === 'g' ? performance.now() : -Infinity;
    if (page) go(href(page));
    else if (key === '/' || key === '?') setOpen(key === '/' ? 'search' : 'keys');
    else if (key === 'j')
      document
        .querySelector<HTMLElement>('main :is(tbody a, tbody button, .card-name, .tile a, canvas[tabindex], .wf-row)')
        ?.focus();
    else return key === 'g';
    return true;
  });
  return (
    <>
      <button type="button" className="search" onClick={() => setOpen('search')}>
        Search <kbd aria-hidden="true">/</kbd>
      </button>
      <button type="button" className="help" aria-label="Keys" onClick={() => setOpen('keys')}>
        ?
      </button>
      {open === 'search' && <Finder onClose={() => setOpen(null)} />}
      {open === 'keys' && <Keys onClose={() => setOpen(null)} />}
    </>
  );
}

function Finder({ onClose }: { onClose: () => void }): React.JSX.Element {
  const store = useWorld();
  const { live } = useFreshness();
  const [text, setText] = useState('');
  const [at, setAt] = useState(0);
  const metrics = useFetched<{ metrics: MetricSummary[] }>('/api/metrics').data;
  // Not anew with each change of the store: the list would move under the reader's hand.
  const found = useMemo(() => find(text, store, metrics?.metrics ?? []), [text, metrics, store.loads]);
  useEffect(() => void document.getElementById(`found-${at}`)?.scrollIntoView({ block: 'nearest' }), [at]);
  const choose = (to: string | undefined): void => {
    onClose();
    if (to) go(to);
  };
  const onKeyDown = (event: React.KeyboardEvent): void => {
    if (event.key === 'Enter') choose(found[at]?.to);
    else if (event.key === 'ArrowDown' || event.key === 'ArrowUp')
      setAt((at + found.length + (event.key === 'ArrowUp' ? -1 : 1)) % found.length);
    else return;
    event.preventDefault();
  };
  return (
    <Dialog title="Search" onClose={onClose}>
      <input
        className="finder"
        role="combobox"
        aria-label="Search for"
        aria-expanded="true"
        aria-controls="found"
        aria-activedescendant={`found-${at}`}
        placeholder="A node, mesh, address, alert, metric or trace id"
        autoComplete="off"
        value={text}
        onKeyDown={onKeyDown}
        onChange={(event) => {
          setText(event.target.value);
          setAt(0);
        }}
      />
      <ul id="found" role="listbox" aria-label="Found" tabIndex={0} onKeyDown={onKeyDown}>
        {found.map(({ kind, text: name, to, node }, i) => (
          <li
            key={i}
            id={`found-${i}`}
            role="option"
            aria-selected={i === at}
            onClick={() => choose(to)}
            onPointerMove={() => setAt(i)}
          >
            <small>{kind}</small> <span>{name}</span>{' '}
            {node && live && (
              <StateBadge node={store.nodes.get(node.id) ?? { trouble: 'unknown', health_known: false }} />
            )}
          </li>
        ))}
      </ul>
    </Dialog>
  );
}

function Keys({ onClose }: { onClose: () => void }): React.JSX.Element {
  return (
    <Dialog title="Keys" onClose={onClose}>
      <Facts
        rows={[
          ['/', 'Search for anything'],
          [
            'g, then',
            PAGE_NAMES.map(({ key, name }) => (
              <span key={key} className="chord">
                <kbd>{key}</kbd> {name}{' '}
              </span>
            )),
          ],
          ['j, k', 'Into the table or the topology; to the next row, to the one before'],
          ['Arrows', 'From card to card, from tile to tile, from node to node'],
          ['Enter', 'Open it'],
          ['+, −, 0', 'In the graph: zoom in, zoom out, show everything. Shift with an arrow moves it.'],
          ['Escape', 'Close a dialog, or let go of what is selected'],
        ]}
      />
      <div className="buttons">
        <button type="button" onClick={onClose}>
          Close
        </button>
      </div>
    </Dialog>
  );
}
