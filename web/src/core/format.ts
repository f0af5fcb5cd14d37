// Numbers, times and names for people.

export function duration(ms: number): string {
  if (!Number.isFinite(ms)) return '–';
  if (ms < 0) ms = 0;
  if (ms < 1) return `${Math.round(ms * 1000)} µs`;
  if (ms < 10) return `${ms.toFixed(1)} ms`;
  if (ms < 1000) return `${Math.round(ms)} ms`;
  const s = ms / 1000;
  if (s < 10) return `${s.toFixed(1)} s`;
  if (s < 60) return `${Math.floor(s)} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min ${Math.floor(s % 60)} s`;
  if (s < 86400) return `${Math.floor(s / 3600)} h ${Math.floor((s % 3600) / 60)} min`;
  return `${Math.floor(s / 86400)} d ${Math.floor((s % 86400) / 3600)} h`;
}

// An age in whole seconds, so that it does not flicker.
export function age(ms: number): string {
  if (!Number.isFinite(ms)) return '–';
  return ms < 1000 ? '0 s' : duration(Math.floor(ms / 1000) * 1000).replace(/\.\d+ s/, ' s');
}

export function microseconds(us: number): string {
  return duration(us / 1000);
}

export function nanoseconds(ns: number): string {
  return duration(ns / 1e6);
}

export function kib(value: number): string {
  if (!Number.isFinite(value)) return '–';
  if (value < 1024) return `${Math.round(value)} KiB`;
  const mib = value / 1024;
  if (mib < 1024) return `${mib < 10 ? mib.toFixed(1) : Math.round(mib)} MiB`;
  return `${(mib / 1024).toFixed(1)} GiB`;
}

// What is used of a budget, in one unit: `549 / 1600 m`.
export function ofBudget(used: number, budget: number, unit: (value: number) => string): string {
  if (budget <= 0) return unit(used);
  const [a = '', unitA] = unit(used).split(' ');
  const [b, unitB] = unit(budget).split(' ');
  return unitA === unitB ? `${a} / ${b} ${unitB}` : `${unit(used)} / ${unit(budget)}`;
}

export function bytes(value: number): string {
  return value < 1024 ? `${Math.round(value)} B` : kib(value / 1024);
}

export function millicores(value: number): string {
  if (!Number.isFinite(value)) return '–';
  return value < 10_000 ? `${Math.round(value)} m` : `${(value / 1000).toFixed(1)} cores`;
}

export function count(value: number): string {
  if (!Number.isFinite(value)) return '–';
  const size = Math.abs(value);
  if (size < 10 && !Number.isInteger(value)) return value.toFixed(2);
  if (size < 1000 && !Number.isInteger(value)) return value.toFixed(1);
  if (size < 10_000) return String(Math.round(value));
  if (size < 1e6) return `${(value / 1e3).toFixed(1)} k`;
  if (size < 1e9) return `${(value / 1e6).toFixed(1)} M`;
  return `${(value / 1e9).toFixed(1)} G`;
}

export function perSecond(value: number, what = ''): string {
  const number =
    value > 0 && value < 0.05 ? '<0.1' : value < 10 ? String(Math.round(value * 10) / 10) : count(Math.round(value));
  return what === '' ? `${number}/s` : `${number} ${what}/s`;
}

export function clock(unixMs: number): string {
  const date = new Date(unixMs);
  const two = (value: number): string => String(value).padStart(2, '0');
  return `${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
}

export function clockMs(unixMs: number): string {
  return `${clock(unixMs)}.${String(new Date(unixMs).getMilliseconds()).padStart(3, '0')}`;
}

// With its date, unless it is of the same day as `nowMs`.
export function moment(unixMs: number, nowMs: number): string {
  return new Date(unixMs).toDateString() === new Date(nowMs).toDateString() ? clock(unixMs) : dateAndClock(unixMs);
}

export function dateAndClock(unixMs: number): string {
  const date = new Date(unixMs);
  const two = (value: number): string => String(value).padStart(2, '0');
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} ${clock(unixMs)}`;
}

export function shortId(id: string): string {
  return id.slice(0, 10);
}

// The name by which people know a node: that of its host, if it has one. Commands accept both.
export function fullLabel(node: { host: string; mesh: string; name: string }): string {
  return node.host ? `${node.mesh}.${node.host}` : node.name;
}

// A node's name without its mesh, where the mesh is already said.
export function inMesh(name: string, mesh: string): string {
  return name.startsWith(`${mesh}.`) ? name.slice(mesh.length + 1) : name;
}

export function plural(n: number, one: string, many = `${one}s`): string {
  return `${n} ${n === 1 ? one : many}`;
}

// Names as people sort them: mesh2 before mesh10.
export const byName = new Intl.Collator('en', { numeric: true }).compare;

// `a, b and 3 more`.
export function someOf(names: readonly string[], most = 2): string {
  return names.slice(0, most).join(', ') + (names.length > most ? ` and ${names.length - most} more` : '');
}
