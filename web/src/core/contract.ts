// What the console's server says, as types. The source is docs/design/0003-console.md; of traces, metrics and logs
// docs/reference/collector.md. Members that a later server adds are ignored; enumerations may hold values that these pages do not
// know, and are shown as they are.

export type NodeState = 'member' | 'suspected' | 'dead' | 'away' | 'unknown';
export type ProcessState = 'starting' | 'ready' | 'stopping' | 'wedged' | 'ended';
export type Severity = 'info' | 'warning' | 'critical' | 'unknown';
// What is wrong with a node, the worst first; the server decides it.
export type Trouble = 'dead' | 'suspected' | 'wedged' | 'over' | 'unknown' | 'ended' | 'starting' | 'member' | 'away';
export type Overall = 'critical' | 'warning' | 'unknown' | 'info' | 'well';

// What a node says about itself.
export interface Profile {
  keeps: string[];
  has_udp: boolean | null;
  direct: number; // Its neighbours, by path.
  relayed: number;
}

export interface NodeRow {
  id: string;
  name: string;
  mesh: string;
  type: string;
  state: NodeState;
  process?: ProcessState | null;
  addrs: string[];
  age_ms: number;
  known_via: string;
  source: string;
  started_unix_ms: number;
  cpu_millicores: number;
  cpu_budget_millicores: number;
  memory_kib: number;
  memory_budget_kib: number;
  messages_sent: number;
  messages_received: number;
  peers: number;
  suspected_by: string[];
  here: boolean;
  host: string; // Its name for people; empty if it has none.
  version: string;
  services: string[];
  presence: 'unstated' | 'expected' | 'optional'; // Whether it is meant to be there.
  profile?: Profile; // Present while it answers.
  why_silent?: string;
  health_known: boolean; // If it had health issues, they would be alerts.
  since_unix_ms: number; // Of the state.
  trouble: Trouble;
  supervised: boolean; // The supervisor has it, and can start it again.
  ended: string | null; // How its process ended.
}

export interface LinkRow {
  a: string;
  b: string;
  mesh: string;
  said_by: 'both' | 'a' | 'b' | 'none'; // none: of deliveries
  eager: 'both' | 'a' | 'b' | 'neither' | 'unknown';
  kind: 'overlay' | 'delivery';
  rate?: number; // Of deliveries, a second, both ways.
  rate_from_a?: number;
  failed_from_a?: number; // The parts of these rates that failed.
  failed_from_b?: number;
  rtt_us?: number; // With it the path is known: an end answers.
  relay?: string; // Its URL, if the packets go through one.
}

export interface Links {
  links: LinkRow[];
  left_out: number;
}

export interface LinkKey {
  a: string;
  b: string;
  kind?: LinkRow['kind'];
}

export interface MeshRow {
  name: string;
  members?: number;
  suspected?: number;
  viewers?: number; // Directories of it that are known.
  state?: string; // whole, split or unknown
  since_unix_ms?: number;
}

export interface SourceRow {
  name: string;
  state: string;
  since_unix_ms: number;
  text: string;
}

export interface AlertRow {
  id: string;
  severity: Severity;
  subject: string;
  text: string;
  since_unix_ms: number;
  kind: string;
  node: string | null; // The id of the node that it is about.
  seen_unix_ms: number | null; // When an operator said to know of it.
}

// What all of it comes to, in one sentence.
export interface Verdict {
  overall: Overall;
  text: string;
  alert: string | null;
  since_unix_ms: number | null;
  seen: number;
}

export interface SupervisorRow {
  present: boolean;
  can_spawn: boolean;
  why_not?: string | null;
}

export interface World {
  version: number;
  now_unix_ms: number;
  fabric: string;
  self: string | null;
  seat?: string | null; // The local node through which the others are asked.
  supervisor: SupervisorRow;
  read_only: boolean;
  sources: SourceRow[];
  meshes: MeshRow[];
  nodes: NodeRow[];
  links: LinkRow[];
  alerts: AlertRow[];
  verdict: Verdict;
  past_since_unix_ms: number;
  overlay_left_out?: boolean; // Its links are too many, and are asked for mesh by mesh.
  jaeger?: string | null; // Base URL of a Jaeger that has the same traces.
}

export interface Delta {
  version: number;
  nodes?: NodeRow[];
  nodes_gone?: string[];
  links?: LinkRow[];
  links_gone?: LinkKey[];
  meshes?: MeshRow[];
  meshes_gone?: string[];
  alerts?: AlertRow[];
  alerts_gone?: string[];
  sources?: SourceRow[];
  sources_gone?: string[];
  supervisor?: SupervisorRow;
  verdict?: Verdict;
}

// What each node said of itself lately: unix_ms, millicores, KiB, gossip messages ever, and those of them that it sent.
export interface Histories {
  nodes: { id: string; points: [number, number, number, number, number?][] }[];
}

// Of the past less is kept.
export type PastNode = Pick<NodeRow, 'id' | 'name' | 'mesh' | 'type' | 'state'> & Partial<NodeRow>;

export interface PastWorld {
  unix_ms?: number;
  overlay_left_out?: boolean; // But for the mesh that was asked for.
  nodes: PastNode[];
  links: LinkRow[];
}

export interface TimelineEvent {
  seq: number;
  unix_ms: number;
  kind: string;
  node: string;
  mesh: string;
  text: string;
  who: string[];
}

export interface MessageSample {
  seq?: number;
  unix_ms: number;
  from: string;
  to: string;
  name: string;
  bytes: number | null;
  path: string | null;
  latency_us: number;
  outcome: string;
  trace_id: string;
}

export interface ServiceCall {
  from: string;
  to: string;
  count: number;
  errors: number;
  reason: string; // Of the newest failure; empty without one.
  p50_us: number;
  p99_us: number;
  since_unix_ms: number; // When the first of them ended.
}

export interface Services {
  calls: ServiceCall[];
}

export interface Neighbor {
  id: string;
  name: string;
  remote: string;
  rtt_us: number;
  silence_ms: number;
  eager: boolean;
  origin: string;
}

export interface NodeStatus {
  pid?: number;
  data_dir?: string;
  uptime_ms?: number;
  neighbors?: Neighbor[];
  counters?: Record<string, number>;
}

export interface LedgerKind {
  kind: string;
  born: number;
  ended: number;
  alive: number;
  peak: number;
  oldest_ms: number | null;
  limit: number | null;
  oldest_limit_ms: number | null;
  invariant: string;
  state: string;
}

export interface WhyAddress {
  addr: string;
  source: string;
  worked_ago_ms?: number;
  tried_ago_ms?: number;
  fate?: string;
}

// A path to a node that is connected: an address, or a relay.
export interface WhyPath {
  remote: string;
  active: boolean;
  in_doubt: boolean;
  rtt_us?: number;
  answered_ago_ms?: number;
  asked_ago_ms?: number;
  guess?: string; // Ports that were guessed: running, hit, missed, hopeless.
}

export interface WhyConnection {
  for: string;
  state: string;
  origin: string;
  since_ms: number;
  remote?: string;
  rtt_us?: number;
  packets_lost?: number;
}

export interface WhyEvent {
  ago_ms: number;
  kind: string;
  text: string;
  who: string[]; // Names.
  times?: number;
  first_ago_ms?: number;
}

// What another node that runs here knows of it.
export interface Why {
  verdict?: string;
  obstacle?: string; // Why it is not reached, or not directly; `none` if it is.
  by?: string;
  events?: WhyEvent[];
  forgotten?: number;
  connections?: WhyConnection[];
  paths?: WhyPath[];
  addresses?: WhyAddress[];
}

// What the first of two nodes says after it has pinged the second.
export interface Pair {
  ping: { rtt_us: number } | null;
  ping_error: string | null;
  why: Why;
}

// What the network around a node allows.
export interface Network {
  nat?: string;
  seen?: { addr: string }[];
  port_mapping?: { addr: string; protocol: string };
  relays?: { url: string; state: string; home: boolean }[];
}

export interface NodeDetail extends NodeRow {
  network?: Network | null;
  status?: NodeStatus | null;
  why?: Why | null;
  ledger?: { kinds: LedgerKind[] } | null;
}

export interface TraceSummary {
  trace_id: string;
  name: string;
  has_root: boolean;
  service: string;
  mesh: string;
  node: string;
  start_unix_us: number;
  duration_ns: number;
  spans: number;
  errors: number;
  resources: number;
}

export interface Span {
  span_id: string;
  parent_span_id: string;
  name: string;
  kind: string;
  service: string;
  mesh: string;
  node: string;
  instance: string;
  offset_ns: number;
  duration_ns: number;
  status: string;
  status_text: string;
  attributes: Record<string, unknown> | null;
  links: { trace_id: string; span_id: string }[];
}

export interface LogRow {
  unix_us: number;
  severity: number;
  severity_text: string;
  body: string;
  trace_id: string;
  span_id: string;
  service: string;
  mesh: string;
  node: string;
}

export interface Trace {
  trace_id: string;
  start_unix_us: number;
  duration_ns: number;
  errors: number;
  spans: Span[];
  logs: LogRow[];
}

export interface MetricSummary {
  name: string;
  unit: string;
  kind: string;
  monotonic: boolean;
  description: string;
  series: number;
  resources: number;
  last_unix_us: number;
}

export interface MetricSeries {
  service: string;
  mesh: string;
  node: string;
  instance: string;
  attributes: Record<string, unknown> | null;
  start_unix_us?: number; // When a counter was zero.
  unix_us?: number; // Of the newest point: value and count.
  value: number;
  count?: number;
  history: [number, number, number][];
}

export interface Metric {
  name: string;
  unit: string;
  kind: string;
  monotonic: boolean;
  description: string;
  series: MetricSeries[];
}

export type ExperimentKind = 'chaos-run' | 'chaos-soak' | 'test';

// What a fault, a soak or tests tell as they go on; docs/reference/chaos.md and docs/reference/supervisor.md list them.
export interface ExperimentEvent {
  event: string;
  at: number; // unix_ms
  step?: number;
  faults?: string[] | boolean; // Of a test: whether faults are at work meanwhile.
  targets?: string[];
  control?: boolean;
  observer?: string;
  subject?: string;
  after_ms?: number;
  verdict?: string;
  why?: string;
  test?: string;
  outcome?: string;
  took_ms?: number;
}

export interface ExperimentRun {
  id: number;
  kind: ExperimentKind;
  command: string;
  state: 'running' | 'stopping' | 'ended';
  reported?: boolean; // It was started in a terminal, and can only be stopped there.
  started_unix_ms: number;
  ended_unix_ms: number | null;
  outcome: string | null;
  why: string | null;
  events?: ExperimentEvent[];
  left_out?: number;
}

export interface Primitive {
  name: string;
  summary: string;
  target: 'node' | 'relay';
  targets: number; // 0: as many as one likes.
  parameters: { name: string; unit: 'number' | 'percent' | 'ms'; usual: number; least: number; most: number }[];
  noticed_within_ms: number;
  healed_within_ms: number;
}

export interface Experiments {
  allows_faults: boolean;
  primitives: Primitive[];
  tests: { name: string; summary: string }[];
  why_no_tests: string | null;
  runs: ExperimentRun[];
}

export interface ExperimentNews {
  run: ExperimentRun;
  news: ExperimentEvent | null;
}
