// What surrounds every page: the way to the others, the state of the connection, the theme.

import { createContext, useContext, useEffect, useState } from 'react';
import { age, moment } from '../core/format';
import { currentToken } from '../core/token';
import { href, type Route } from '../core/route';
import { useFreshness, useHasSupervisor, useLinkState, useSeconds, useWorld } from '../live/hooks';
import { summary } from '../pages/alertRules';
import { Search } from '../search/Search';
import { Link } from './Link';
import { GROUPS, PAGE_NAMES } from './pageNames';
import { useTheme, type Choice } from './theme';

const CLOCK_OFF_MS = 30_000;

export const ThemeContext = createContext('');
export const useThemeKey = (): string => useContext(ThemeContext);

export function titleOf(route: Route): string {
  const name = PAGE_NAMES.find(({ page }) => page === route.page)?.name ?? 'Not found';
  const of = route.page === 'boot' ? route.query.get('node') : route.query.get('metric');
  if (of) return `${of} · ${name}`;
  return route.rest === '' ? name : `${route.rest.length > 30 ? route.rest.slice(0, 12) : route.rest} · ${name}`;
}

export function Shell({ route, children }: { route: Route; children: React.ReactNode }): React.JSX.Element {
  const [choice, choose, key] = useTheme();
  const [open, setOpen] = useState(false);
  const hasSupervisor = useHasSupervisor();
  useEffect(() => {
    document.title = `${titleOf(route)} · grapevine`;
    setOpen(false);
  }, [route.page, route.rest, route.query.get('node'), route.query.get('metric')]);
  return (
    <ThemeContext.Provider value={key}>
      <a className="skip" href="#main">
        Skip to the page
      </a>
      <div className={`shell${open ? ' nav-open' : ''}`}>
        <header className="bar">
          <button className="menu" aria-expanded={open} aria-controls="nav" onClick={() => setOpen(!open)}>
            ☰ <span>Pages</span>
          </button>
          <Link to="/" className="brand">
            grapevine
          </Link>
          <FabricLine />
          <Search />
        </header>
        <nav id="nav" aria-label="Pages">
          {GROUPS.filter((group) => hasSupervisor || !group.needsSupervisor).map((group) => (
            <ul key={group.name} aria-label={group.name} data-name={group.name}>
              {group.pages.map(({ page, name }) => (
                <li key={page}>
                  <Link to={href(page)} aria-current={route.page === page ? 'page' : undefined}>
                    {name}
                    {page === 'alerts' && <AlertCount />}
                  </Link>
                </li>
              ))}
            </ul>
          ))}
          <Rights />
          <ThemeChoice choice={choice} choose={choose} />
        </nav>
        <main id="main" tabIndex={-1}>
          <Banner />
          {children}
        </main>
      </div>
    </ThemeContext.Provider>
  );
}

function ThemeChoice({ choice, choose }: { choice: Choice; choose: (choice: Choice) => void }): React.JSX.Element {
  return (
    <label className="theme">
      <span>Colours</span>
      <select value={choice} onChange={(event) => choose(event.target.value as Choice)}>
        <option value="system">System</option>
        <option value="dark">Dark</option>
        <option value="light">Light</option>
      </select>
    </label>
  );
}

function FabricLine(): React.JSX.Element {
  const store = useWorld();
  const state = useLinkState();
  const { live, silenceMs } = useFreshness();
  const word = live ? 'live' : state.kind === 'connecting' ? 'connecting' : 'stale';
  return (
    <p className="fabric">
      <span className={`pulse pulse-${word}`} aria-hidden="true" />
      <span className="word">{word}</span>
      {word !== 'connecting' && <span className="silence">heard {age(silenceMs)} ago</span>}
      {store.loaded && (
        <span className="size">
          fabric <b>{store.fabric}</b> · {store.meshes.size} {store.meshes.size === 1 ? 'mesh' : 'meshes'} ·{' '}
          {store.nodes.size} nodes
        </span>
      )}
    </p>
  );
}

function AlertCount(): React.JSX.Element | null {
  const store = useWorld();
  const { live } = useFreshness();
  const { overall } = summary(store, live);
  const count = [...store.alerts.values()].filter((alert) => alert.seen_unix_ms === null).length;
  if (overall === 'well') return null;
  const sign = overall === 'critical' ? '✕' : overall === 'warning' ? '!' : overall === 'info' ? 'i' : '?';
  const tone = overall === 'critical' ? 'bad' : overall === 'warning' ? 'warn' : overall === 'info' ? 'info' : 'quiet';
  return (
    <span className={`badge tone-${tone}`}>
      <span aria-hidden="true">{sign}</span>
      <span className="hidden">{overall}:</span> {count > 0 ? count : ''}
    </span>
  );
}

// Whether this tab may change anything, and if not, why.
export function rightsText(readOnly: boolean, can: boolean, whyNot: string | null | undefined): string | null {
  if (readOnly) return 'This console was started read-only.';
  if (currentToken() === null) return 'Read-only: open the link that the console printed; it carries the token.';
  if (!can) return `Nothing can be started here: ${whyNot ?? 'no `grapevine up` runs'}.`;
  return null;
}

function Rights(): React.JSX.Element | null {
  const store = useWorld();
  if (!store.loaded) return null;
  const text = rightsText(
    store.readOnly,
    store.supervisor.can_spawn || !store.supervisor.present,
    store.supervisor.why_not,
  );
  return text ? <p className="rights">{withCode(text)}</p> : null;
}

// Text with `commands` as code.
export function withCode(text: string): React.ReactNode {
  return text.split('`').map((part, i) => (i % 2 === 1 ? <code key={i}>{part}</code> : part));
}

function Banner(): React.JSX.Element {
  const { clockAheadMs, loaded } = useWorld();
  const state = useLinkState();
  const { live, silenceMs } = useFreshness();
  const now = useSeconds();
  const stale =
    state.kind === 'live' && !live
      ? { sinceMs: now - silenceMs, why: 'this page was asleep' }
      : state.kind === 'stale' && state;
  return (
    <div aria-live="polite">
      {stale && (
        <p className="banner stale" role="status">
          <b>Stale since {moment(stale.sinceMs + clockAheadMs, now + clockAheadMs)}</b>{' '}
          <span aria-hidden="true">({age(now - stale.sinceMs)})</span>: {withCode(stale.why)}.{' '}
          {loaded ? 'What you see is what was known then; trying again.' : 'Trying again.'}
        </p>
      )}
      {live && Math.abs(clockAheadMs) > CLOCK_OFF_MS && (
        <p className="banner then" role="status">
          The clock of this browser is {age(Math.abs(clockAheadMs))} {clockAheadMs > 0 ? 'behind' : 'ahead of'} that of
          the console. All times on these pages are the console’s.
        </p>
      )}
    </div>
  );
}
