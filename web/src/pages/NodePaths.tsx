// By which paths another node reaches this one, which of them it uses, and what became of the rest.

import type { Network, Why, WhyPath } from '../core/contract';
import { duration, microseconds } from '../core/format';
import { PlainTable } from '../ui/PlainTable';

const NATS: Record<string, string> = {
  none: 'none',
  'endpoint-independent': 'yes; all peers see the same port',
  counted: 'yes; each peer sees the next port',
  random: 'yes; each peer sees a random port',
};

export function natText(network: Network | null | undefined): string {
  if (!network) return 'not known: the node cannot be asked from here';
  const forwarded = network.port_mapping ? `; its router forwards ${network.port_mapping.addr}` : '';
  return (NATS[network.nat ?? ''] ?? 'not known yet') + forwarded;
}

function stateOf(path: WhyPath): string {
  if (path.guess === 'running') return 'being guessed';
  if (path.guess === 'hit') return 'guessed';
  if (path.guess === 'hopeless') return 'not guessed: both routers draw random ports';
  if (path.active) return path.in_doubt ? 'in use, in doubt' : 'in use';
  if (path.answered_ago_ms !== undefined) return `spare, answered ${duration(path.answered_ago_ms)} ago`;
  return path.asked_ago_ms === undefined ? 'not tried' : `no answer, asked ${duration(path.asked_ago_ms)} ago`;
}

function roundTrip({ rtt_us }: { rtt_us?: number }): string {
  return rtt_us === undefined ? '–' : microseconds(rtt_us);
}

export function Paths({ why }: { why: Why }): React.JSX.Element {
  return (
    <section>
      <h2>
        Paths <small>as {why.by ?? 'another node'} sees them</small>
      </h2>
      {!why.paths?.length && !why.addresses?.length && !why.connections?.length && <p>It knows no address of it.</p>}
      {why.paths && why.paths.length > 0 && (
        <PlainTable
          label="Table of paths"
          rows={why.paths}
          keyOf={(each) => each.remote}
          columns={[
            { name: 'Path', mono: true, cell: (each) => each.remote },
            { name: 'State', cell: stateOf },
            { name: 'Round trip', number: true, cell: roundTrip },
          ]}
        />
      )}
      {why.addresses && why.addresses.length > 0 && (
        <PlainTable
          label="Table of addresses"
          rows={why.addresses}
          keyOf={(each) => each.addr}
          columns={[
            { name: 'Address', mono: true, cell: (each) => each.addr },
            { name: 'From', cell: (each) => each.source },
            {
              name: 'Result',
              cell: (each) =>
                (each.fate?.replaceAll('_', ' ') ?? '–') +
                (each.worked_ago_ms === undefined ? '' : `, worked ${duration(each.worked_ago_ms)} ago`),
            },
          ]}
        />
      )}
      {why.connections && why.connections.length > 0 && (
        <PlainTable
          label="Table of connections"
          rows={why.connections}
          keyOf={(each) => why.connections?.indexOf(each) ?? 0}
          columns={[
            { name: 'Connection', cell: (each) => `${each.for}, ${each.origin}` },
            { name: 'State', cell: (each) => `${each.state} for ${duration(each.since_ms)}` },
            { name: 'Remote', mono: true, cell: (each) => each.remote ?? '–' },
            { name: 'Round trip', number: true, cell: roundTrip },
          ]}
        />
      )}
    </section>
  );
}
