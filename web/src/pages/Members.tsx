// Who is admitted to a closed mesh, and its tokens, as one of its nodes knows them. An issuer can change both.

import { useState } from 'react';
import { messageOf, postJson, withParameters } from '../core/api';
import { dateAndClock } from '../core/format';
import { useFetched } from '../live/fetched';
import { useWorld } from '../live/hooks';
import { Dialog } from '../ui/Dialog';
import { Empty } from '../ui/Empty';
import { Choice } from '../ui/fields';
import { rightsText, withCode } from '../ui/Shell';
import { Table, type Column } from '../ui/Table';
import { Leaves } from './Leaves';

const EVERY_MS = 2000;

interface Member {
  name: string;
  host: string;
  control: string;
  id: string;
  state: 'present' | 'away' | 'removed' | 'unknown';
  is_issuer: boolean;
  has_lost_certificate?: boolean;
  is_ephemeral: boolean;
  last_seen_unix_s: number;
  expires_unix_s: number;
}
interface Token {
  id: string;
  type: string;
  state: string;
  used: number;
  uses: number;
  expires_unix_s: number;
}
interface Roster {
  is_issuer: boolean;
  members: Member[];
  invites: Token[];
}
// A change that waits for its confirmation.
interface Change {
  verb: string;
  subject: string;
  effect: string;
  request: object;
}

function date<Row>(key: string, name: string, of: (row: Row) => number): Column<Row> {
  return { key, name, minor: true, sort: of, cell: (row) => dateAndClock(of(row) * 1000) };
}

function removal(member: Pick<Member, 'id' | 'name' | 'state'> & { is_issuer?: boolean }): Change | null {
  if (member.is_issuer || member.state === 'removed') return null;
  const effect = 'Every member drops it within seconds. It needs a new token to return.';
  return { verb: 'Remove', subject: member.name, effect, request: { op: 'remove', name: member.id } };
}

function withdrawal(token: Token): Change | null {
  if (token.state !== 'open') return null;
  const effect = 'Nobody can use it any more. The nodes that it has admitted stay.';
  return { verb: 'Withdraw', subject: `token ${token.id}`, effect, request: { op: 'withdraw', id: token.id } };
}

export function Members({ query }: { query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  const ownMesh = store.nodes.get(store.seat ?? '')?.mesh;
  const answering = [...store.nodes.values()]
    .filter((node) => node.profile && node.type !== 'console')
    .sort(
      (a, b) =>
        Number(b.mesh === ownMesh) - Number(a.mesh === ownMesh) ||
        Number(b.type === 'hub') - Number(a.type === 'hub') ||
        a.name.localeCompare(b.name),
    );
  const node = answering.find(({ name }) => name === query.get('node')) ?? answering[0];
  return (
    <section className="page" aria-labelledby="title">
      <div className="head">
        <h1 id="title">Members {node && <small>as {node.name} knows them</small>}</h1>
        <div className="filters">
          <Choice query={query} name="node" label="Node" all="any" options={answering.map(({ name }) => name)} />
        </div>
      </div>
      {!node && store.loaded && <Empty>No node answers. On a member, type `grapevine members`.</Empty>}
      {node && <Tables key={node.id} node={node.id} query={query} />}
    </section>
  );
}

function Tables({ node, query }: { node: string; query: URLSearchParams }): React.JSX.Element {
  const store = useWorld();
  const path = withParameters('/api/members', { node });
  const { data, error, again } = useFetched<Roster>(withParameters('/api/members', { node, only: 'full' }), EVERY_MS);
  const [asked, setAsked] = useState<Change | 'invite' | null>(null);
  if (error) {
    return (
      <>
        <Empty>{error}</Empty>
        <Leaves node={node} />
      </>
    );
  }
  if (!data) return <p role="status">Asking the node…</p>;
  const whyNot = data.is_issuer ? rightsText(store.readOnly, true, '') : 'This node is not an issuer. Choose one.';
  function action<Row>(of: (row: Row) => Change | null): Column<Row> {
    const cell = (row: Row): React.ReactNode => {
      const change = whyNot ? null : of(row);
      return (
        change && (
          <button type="button" aria-label={`${change.verb} ${change.subject}`} onClick={() => setAsked(change)}>
            {change.verb}
          </button>
        )
      );
    };
    return { key: 'action', name: 'Action', cell };
  }
  const role = (member: Member): string => {
    if (member.is_issuer) return member.has_lost_certificate ? 'member; was an issuer' : 'issuer';
    return member.is_ephemeral ? 'ephemeral' : 'member';
  };
  const members: Column<Member>[] = [
    { key: 'name', name: 'Name', sort: (m) => m.name, cell: (m) => m.name },
    { key: 'host', name: 'Host', sort: (m) => m.host, cell: (m) => m.host },
    { key: 'state', name: 'State', sort: (m) => m.state, cell: (m) => m.state },
    { key: 'role', name: 'Role', minor: true, sort: role, cell: role },
    { key: 'control', name: 'May', minor: true, cell: (m) => (m.control === 'none' ? '–' : m.control) },
    date('seen', 'Last seen', (m) => m.last_seen_unix_s),
    date('ends', 'Ticket ends', (m) => m.expires_unix_s),
    action(removal),
  ];
  const tokens: Column<Token>[] = [
    { key: 'id', name: 'Id', cell: (t) => <span className="mono">{t.id}</span> },
    { key: 'type', name: 'Type', cell: (t) => t.type },
    { key: 'state', name: 'State', cell: (t) => t.state },
    { key: 'used', name: 'Used', minor: true, cell: (t) => `${t.used} of ${t.uses}` },
    date('ends', 'Ends', (t) => t.expires_unix_s),
    action(withdrawal),
  ];
  const close = (): void => {
    setAsked(null);
    again();
  };
  return (
    <>
      <div className="actions">
        <button type="button" className="primary" disabled={Boolean(whyNot)} onClick={() => setAsked('invite')}>
          Invite…
        </button>
        {whyNot && <p className="why">{withCode(whyNot)}</p>}
      </div>
      <Table label="Members" columns={members} rows={data.members} keyOf={(m) => m.id} query={query} first="name" />
      <Leaves node={node} action={action(removal)} />
      {data.invites.length > 0 && (
        <>
          <h2>Tokens</h2>
          <Table label="Tokens" columns={tokens} rows={data.invites} keyOf={(t) => t.id} />
        </>
      )}
      {asked === 'invite' && <Invite path={path} onClose={close} />}
      {asked && asked !== 'invite' && (
        <Dialog title={`${asked.verb} ${asked.subject}?`} onClose={close}>
          <Submit verb={asked.verb} danger onClose={close} send={() => postJson(path, asked.request).then(close)}>
            <p>{asked.effect}</p>
          </Submit>
        </Dialog>
      )}
    </>
  );
}

function Invite({ path, onClose }: { path: string; onClose: () => void }): React.JSX.Element {
  const [type, setType] = useState('node');
  const [uses, setUses] = useState('1');
  const [hours, setHours] = useState('1');
  const [token, setToken] = useState('');
  const send = async (): Promise<void> => {
    const request = { op: 'invite', type, uses: Number(uses), for_s: Number(hours) * 3600 };
    setToken((await postJson<{ token: string }>(path, request)).token);
  };
  return (
    <Dialog title="Invite a node" onClose={onClose}>
      {token ? (
        <>
          <label>
            Type this on the new host. It is a secret, and is shown only now.
            <input readOnly autoFocus value={`grapevine join ${token}`} onFocus={(event) => event.target.select()} />
          </label>
          <div className="buttons">
            <button type="button" className="primary" onClick={onClose}>
              Done
            </button>
          </div>
        </>
      ) : (
        <Submit verb="Invite" onClose={onClose} send={send}>
          <label>
            Type
            <input value={type} onChange={(event) => setType(event.target.value)} />
          </label>
          <label>
            Nodes
            <input type="number" min="1" value={uses} onChange={(event) => setUses(event.target.value)} />
          </label>
          <label>
            Hours
            <input type="number" min="1" value={hours} onChange={(event) => setHours(event.target.value)} />
          </label>
          <p>{withCode('They may use all topics. To limit that, type `grapevine invite`.')}</p>
        </Submit>
      )}
    </Dialog>
  );
}

function Submit(props: {
  verb: string;
  danger?: boolean;
  send: () => Promise<unknown>;
  onClose: () => void;
  children: React.ReactNode;
}): React.JSX.Element {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<string | null>(null);
  const submit = (event: React.SyntheticEvent): void => {
    event.preventDefault();
    setBusy(true);
    props.send().catch((problem: unknown) => {
      setError(messageOf(problem));
      setBusy(false);
    });
  };
  return (
    <form onSubmit={submit}>
      {props.children}
      <div className="buttons">
        {error && (
          <p className="error" role="alert">
            {error}
          </p>
        )}
        <button type="button" onClick={props.onClose}>
          Cancel
        </button>
        <button type="submit" className={props.danger ? 'danger' : 'primary'} disabled={busy}>
          {props.verb}
        </button>
      </div>
    </form>
  );
}
