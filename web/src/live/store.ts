// The world as this page knows it: one store, to which the server's deltas are applied in place.
//
// 1. A delta is applied once: one whose version is not newer than ours is ignored, so that a repeated event changes
//    nothing.
// 2. Tables are bounded: events and samples keep the newest; nodes and links are bounded by the server.
// 3. Whoever draws asks what changed since it last drew (`Changes`), and never compares the whole world.
// 4. Ages count on this machine's monotonic clock from the moment a row came.
// 5. What pages ask often has an index: the nodes of a mesh, the links of a node, who is not well.

import { fullLabel } from '../core/format';
import type {
  AlertRow,
  Delta,
  ExperimentNews,
  Experiments,
  Histories,
  LinkKey,
  LinkRow,
  MessageSample,
  MeshRow,
  NodeRow,
  PastNode,
  PastWorld,
  SourceRow,
  SupervisorRow,
  TimelineEvent,
  Trouble,
  Verdict,
  World,
} from '../core/contract';
import { jaegerBase } from '../core/jaeger';
import { worstFirst } from '../pages/alertRules';
import { healthOf, isCalm, typeOrder } from '../topology/looks';
import { ExperimentLog, type Hurt } from './experiments';
import { History } from './history';
import { SetMap } from './setMap';

export const EVENTS_MAX = 2000;
export const MESSAGES_MAX = 1000;
export const NAMES_MAX = 32_768;

const INJECTED = 'fault_injected';

export interface Changes {
  nodes: Set<string>; // Rows that changed, without coming or going.
  links: Set<string>; // Keys of links that came, changed or went.
  structure: boolean; // Nodes came or went, or changed mesh or type, or all is new: the layout is due.
}

export interface HeldNode extends NodeRow {
  received: number; // performance.now() when the row came.
  issue: string | undefined; // The text of the worst alert about it.
}

export function linkKey(link: LinkKey): string {
  return `${link.a}|${link.b}|${link.kind ?? 'overlay'}`;
}

const NOT_KEPT = {
  addrs: [],
  age_ms: NaN,
  known_via: 'not kept',
  source: '',
  started_unix_ms: NaN,
  cpu_millicores: NaN,
  cpu_budget_millicores: 0,
  memory_kib: NaN,
  memory_budget_kib: 0,
  messages_sent: NaN,
  messages_received: NaN,
  peers: NaN,
  suspected_by: [],
  here: false,
  host: '',
  version: '',
  services: [],
  presence: 'unstated' as const,
  health_known: true, // The past is shown without health.
  since_unix_ms: NaN,
  supervised: false,
  ended: null,
};

const NOTHING_KNOWN: Verdict = {
  overall: 'unknown',
  text: 'the state is incomplete',
  alert: null,
  since_unix_ms: null,
  seen: 0,
};

// Of a moment of the past the server keeps the state alone.
function troubleThen({ state, process }: PastNode): Trouble {
  if (state === 'dead' || state === 'away') return state;
  if (process === 'ended' || process === 'wedged') return process;
  if (process === 'starting' || process === 'stopping') return 'starting';
  return state;
}

export type Listener = (changes: Changes) => void;

export class WorldStore {
  readonly nodes = new Map<string, HeldNode>();
  readonly links = new Map<string, LinkRow>();
  readonly meshes = new Map<string, MeshRow>();
  readonly alerts = new Map<string, AlertRow>();
  readonly members = new SetMap(); // Ids by mesh.
  readonly types = new SetMap(); // Ids by type.
  readonly troubled = new Set<string>();
  readonly relayed = new Set<string>(); // Keys of links.
  readonly deliveries = new Set<string>(); // The same.
  readonly history = new History();
  readonly experiments = new ExperimentLog();
  readonly hurtNodes = new Map<string, string>(); // Ids of nodes that are hurt on purpose, and the fault.
  readonly hurtLinks = new Map<string, string>(); // The same of links, by key.
  sources: SourceRow[] = [];
  supervisor: SupervisorRow = { present: false, can_spawn: false };
  verdict = NOTHING_KNOWN;
  pastSinceMs = 0; // From when on moments of the past can be had.
  events: TimelineEvent[] = []; // Newest first.
  messages: MessageSample[] = []; // Newest first.
  version = -1;
  fabric = '';
  self: string | null = null;
  seat: string | null = null;
  readOnly = true;
  jaeger: string | null = null;
  loaded = false;
  loads = 0; // How often all of it was replaced.
  overlayLeftOut = false; // Then `setOverlay` has the links that somebody looks at.
  clockAheadMs = 0; // The server's wall clock minus ours.
  revision = 0; // Grows with every change; for useSyncExternalStore.

  private readonly names = new Map<string, string>(); // Of those that are gone, too.
  private overlayOf = '';
  private readonly linkKeys = new SetMap(); // By the id of an end.
  private readonly alertIds = new SetMap(); // By the id of a node.
  private readonly rosters = new Map<string, string[]>();
  private readonly listeners = new Set<Listener>();
  private pending: Changes = { nodes: new Set(), links: new Set(), structure: false };

  constructor(private readonly now: () => number = () => performance.now()) {}

  subscribe(listener: Listener): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  // Tells the listeners what changed since the last call; to be called once a frame.
  flush(): void {
    const changes = this.pending;
    this.pending = { nodes: new Set(), links: new Set(), structure: false };
    for (const listener of this.listeners) listener(changes);
  }

  replace(world: World, wallNowMs: number): void {
    this.version = world.version;
    this.fabric = world.fabric;
    this.self = world.self;
    this.seat = world.seat ?? null;
    this.readOnly = world.read_only;
    this.jaeger = jaegerBase(world.jaeger);
    this.supervisor = world.supervisor;
    this.sources = world.sources;
    this.verdict = world.verdict;
    this.pastSinceMs = world.past_since_unix_ms;
    this.clockAheadMs = world.now_unix_ms - wallNowMs;
    this.meshes.clear();
    for (const mesh of world.meshes) this.meshes.set(mesh.name, mesh);
    this.overlayLeftOut = world.overlay_left_out === true;
    this.experiments.forget();
    this.events = []; // Another console may count anew.
    this.messages = [];
    this.alerts.clear();
    this.setHurt(this.experiments.hurtNow());
    this.alertIds.clear();
    this.fill(world);
    for (const alert of world.alerts) this.putAlert(alert);
  }

  // A moment of the past: no ages, no deltas.
  replacePast(past: PastWorld, mesh = ''): void {
    const nodes = past.nodes.map((node) => ({ ...NOT_KEPT, trouble: troubleThen(node), ...node }));
    this.fill({ nodes, links: past.links });
    this.overlayLeftOut = past.overlay_left_out === true;
    this.overlayOf = mesh;
  }

  private fill(world: { nodes: NodeRow[]; links: LinkRow[] }): void {
    // The history too: the monotonic clock may have stood still since, as it does while the machine sleeps.
    for (const table of [this.nodes, this.members, this.types, this.troubled, this.rosters, this.history])
      table.clear();
    for (const table of [this.links, this.linkKeys, this.relayed, this.deliveries]) table.clear();
    for (const node of world.nodes) this.put(node);
    for (const link of world.links) this.putLink(link);
    this.overlayOf = '';
    this.loads += 1;
    this.loaded = true;
    this.pending.structure = true;
    this.revision += 1;
  }

  apply(delta: Delta): boolean {
    if (delta.version <= this.version) return false;
    this.version = delta.version;
    for (const node of delta.nodes ?? []) this.put(node);
    for (const id of delta.nodes_gone ?? []) this.drop(id);
    for (const link of delta.links ?? []) this.putLink(link);
    for (const gone of delta.links_gone ?? []) this.dropLink(gone);
    for (const name of delta.meshes_gone ?? []) {
      if (this.meshes.delete(name)) this.pending.structure = true;
    }
    for (const mesh of delta.meshes ?? []) this.meshes.set(mesh.name, mesh);
    for (const alert of delta.alerts ?? []) this.putAlert(alert);
    for (const id of delta.alerts_gone ?? []) this.dropAlert(id);
    if (delta.sources_gone) this.sources = this.sources.filter(({ name }) => !delta.sources_gone?.includes(name));
    if (delta.sources) this.mergeSources(delta.sources);
    if (delta.supervisor) this.supervisor = delta.supervisor;
    if (delta.verdict) this.verdict = delta.verdict;
    this.revision += 1;
    return true;
  }

  // Whether the store has all links of this mesh, or of the node with this id.
  knowsLinksOf(subject: string): boolean {
    return (
      !this.overlayLeftOut ||
      (this.overlayOf !== '' && [subject, this.nodes.get(subject)?.mesh].includes(this.overlayOf))
    );
  }

  // These are all links of the overlay from now on: those of a mesh, or of the node with this id.
  setOverlay(subject: string, links: LinkRow[]): void {
    this.overlayOf = subject;
    for (const link of this.links.values()) if (link.kind === 'overlay') this.dropLink(link);
    for (const link of links) this.putLink(link);
    this.revision += 1;
    this.flush();
  }

  remember(histories: Histories, wallNowMs: number): void {
    this.history.fill(histories, wallNowMs + this.clockAheadMs - this.now());
    this.revision += 1;
  }

  addEvents(events: TimelineEvent[]): void {
    this.events = mergedEvents(this.events, events);
    this.revision += 1;
  }

  addMessages(samples: MessageSample[]): void {
    if (samples.length === 0) return;
    const sorted = [...samples].sort((x, y) => y.unix_ms - x.unix_ms);
    this.messages = [...sorted, ...this.messages].slice(0, MESSAGES_MAX);
    this.revision += 1;
  }

  setExperiments(answer: Experiments): void {
    this.experiments.replace(answer);
    this.setHurt(this.experiments.hurtNow());
  }

  addExperiments(news: ExperimentNews[]): void {
    this.experiments.add(news);
    this.setHurt(this.experiments.hurtNow());
  }

  setHurt(hurt: Hurt): void {
    for (const id of this.hurtNodes.keys()) this.pending.nodes.add(id);
    for (const key of this.hurtLinks.keys()) this.pending.links.add(key);
    this.hurtNodes.clear();
    this.hurtLinks.clear();
    // Of a fault that was injected without `grapevine chaos` or a supervisor, only the node itself tells.
    for (const { kind, node, text } of this.alerts.values())
      if (kind === INJECTED && node) this.hurtNodes.set(node, text);
    for (const [name, fault] of hurt.nodes) this.hurtNodes.set(this.idOf(name), fault);
    for (const [one, other, fault] of hurt.pairs) {
      const [a = '', b = ''] = [this.idOf(one), this.idOf(other)].sort();
      this.hurtLinks.set(linkKey({ a, b }), fault);
    }
    for (const id of this.hurtNodes.keys()) this.pending.nodes.add(id);
    for (const key of this.hurtLinks.keys()) this.pending.links.add(key);
    this.revision += 1;
  }

  linksOf(id: string): LinkRow[] {
    return this.linksBy(this.linkKeys.of(id));
  }

  linksBy(keys: Iterable<string>): LinkRow[] {
    return [...keys].flatMap((key) => this.links.get(key) ?? []);
  }

  // The nodes of a mesh, by type and name.
  nodesOf(mesh: string): HeldNode[] {
    const rows = (ids: Iterable<string>): HeldNode[] => [...ids].flatMap((id) => this.nodes.get(id) ?? []);
    const known = this.rosters.get(mesh);
    if (known) return rows(known);
    const nodes = rows(this.members.of(mesh)).sort(
      (a, b) => typeOrder(a.type) - typeOrder(b.type) || (a.name < b.name ? -1 : 1),
    );
    this.rosters.set(
      mesh,
      nodes.map((node) => node.id),
    );
    return nodes;
  }

  ageOf(node: HeldNode): number {
    return node.age_ms + (this.now() - node.received);
  }

  // The id of a name; what is none, or of nobody that was ever here, stays as it is.
  idOf(name: string): string {
    for (const [id, each] of this.names) if (each === name || this.nodes.get(id)?.name === name) return id;
    return name;
  }

  // Its host name with its mesh, or else its node name. Also of one that is gone; what is none stays as it is.
  nameOf(id: string): string {
    return this.names.get(id) ?? (/^[0-9a-f]{64}$/.test(id) ? id.slice(0, 10) : id);
  }

  private put(row: NodeRow): void {
    const before = this.nodes.get(row.id);
    const received = this.now();
    const moved = !before || before.mesh !== row.mesh || before.type !== row.type;
    if (moved) {
      if (before) this.unlist(before);
      this.members.add(row.mesh, row.id);
      this.types.add(row.type, row.id);
      this.rosters.delete(row.mesh);
      this.pending.structure = true;
    }
    this.hold({ ...row, received, issue: undefined });
    this.history.add(row, received);
    this.names.set(row.id, fullLabel(row));
    if (this.names.size <= NAMES_MAX) return;
    for (const id of this.names.keys()) {
      if (!this.nodes.has(id)) this.names.delete(id);
      if (this.names.size <= NAMES_MAX * 0.9) break;
    }
  }

  private hold(node: HeldNode | undefined): void {
    if (!node) return;
    const alerts = [...this.alertIds.of(node.id)].flatMap((id) => this.alerts.get(id) ?? []);
    node.issue = alerts.sort(worstFirst)[0]?.text;
    this.nodes.set(node.id, node);
    if (isCalm(healthOf(node))) this.troubled.delete(node.id);
    else this.troubled.add(node.id);
    if (!this.pending.structure) this.pending.nodes.add(node.id);
  }

  private unlist(node: HeldNode): void {
    this.members.delete(node.mesh, node.id);
    this.types.delete(node.type, node.id);
    this.rosters.delete(node.mesh);
  }

  private drop(id: string): void {
    const node = this.nodes.get(id);
    if (!node) return;
    this.unlist(node);
    this.nodes.delete(id);
    this.troubled.delete(id);
    this.history.forget(id);
    this.pending.structure = true;
    this.pending.nodes.delete(id);
  }

  private putAlert(alert: AlertRow): void {
    this.alerts.set(alert.id, alert);
    if (!alert.node) return;
    this.alertIds.add(alert.node, alert.id);
    this.hold(this.nodes.get(alert.node));
    if (alert.kind === INJECTED) this.setHurt(this.experiments.hurtNow());
  }

  private dropAlert(id: string): void {
    const { node, kind } = this.alerts.get(id) ?? {};
    this.alerts.delete(id);
    if (!node) return;
    this.alertIds.delete(node, id);
    this.hold(this.nodes.get(node));
    if (kind === INJECTED) this.setHurt(this.experiments.hurtNow());
  }

  private putLink(link: LinkRow): void {
    const key = linkKey(link);
    this.links.set(key, link);
    for (const end of [link.a, link.b]) this.linkKeys.add(end, key);
    if (link.kind === 'delivery') this.deliveries.add(key);
    if (link.relay) this.relayed.add(key);
    else this.relayed.delete(key);
    this.pending.links.add(key);
  }

  private dropLink(gone: LinkKey): void {
    for (const kind of gone.kind ? [gone.kind] : (['overlay', 'delivery'] as const)) {
      const key = linkKey({ ...gone, kind });
      if (!this.links.delete(key)) continue;
      for (const end of [gone.a, gone.b]) this.linkKeys.delete(end, key);
      this.deliveries.delete(key);
      this.relayed.delete(key);
      this.pending.links.add(key);
    }
  }

  private mergeSources(changed: SourceRow[]): void {
    const byName = new Map(this.sources.map((source) => [source.name, source]));
    for (const source of changed) byName.set(source.name, source);
    this.sources = [...byName.values()];
  }
}

// Newest first, each sequence number once, bounded.
export function mergedEvents(old: TimelineEvent[], added: TimelineEvent[], most = EVENTS_MAX): TimelineEvent[] {
  if (added.length === 0) return old;
  const bySeq = new Map<number, TimelineEvent>();
  for (const event of old) bySeq.set(event.seq, event);
  for (const event of added) bySeq.set(event.seq, event);
  return [...bySeq.values()].sort((x, y) => y.seq - x.seq).slice(0, most);
}
