// Kills, crashes, wedges and restarts nodes of a real run for a while, and compares every second what the page of nodes
// says with what processes and survivors say. Fails if a difference lasts longer than LATE_MS, or if the page is called
// live over data older than FRESH_MS.
//
//   node e2e/soak.mjs [SECONDS] [--watch]
//
// With --watch it only compares, while somebody else hurts the nodes: `grapevine chaos soak`, for example.
//
// Environment: as run.mjs, and GRAPEVINE_NODES: the `nodes` of `grapevine up --json`.

import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { until } from './check.mjs';
import { open } from './browser.mjs';

const LATE_MS = 5000;
const FRESH_MS = 10_000;
const ACT_MS = 6000;
const WELL = ['reports a problem', 'member', 'over its budget'];
const seconds = Number(process.argv[2] ?? 1800);
const onlyWatches = process.argv.includes('--watch');
const consolePid = Number(process.env.GRAPEVINE_CONSOLE_PID);
const nodes = JSON.parse(process.env.GRAPEVINE_NODES).map((node) => ({ ...node, wedged: false }));
const pick = (list) => list[Math.floor(Math.random() * list.length)];

function ask(node, request) {
  return new Promise((resolve) => {
    const socket = connect(join(node.data_dir, 'control.sock'));
    let text = '';
    const end = (answer) => {
      socket.destroy();
      resolve(answer);
    };
    socket.setTimeout(1500, () => end(null));
    socket.on('error', () => end(null));
    socket.on('connect', () => socket.write(`${JSON.stringify(request)}\n`));
    socket.on('data', (data) => {
      text += data;
      if (text.endsWith('\n')) end(JSON.parse(text));
    });
  });
}

// R, S, T, ...; null where there is no such process.
function processOf(node) {
  try {
    const record = JSON.parse(readFileSync(join(node.data_dir, 'node.json'), 'utf8'));
    const stat = readFileSync(`/proc/${record.pid}/stat`, 'utf8');
    const state = stat.slice(stat.lastIndexOf(')') + 2)[0];
    return state === 'Z' ? null : { pid: record.pid, state };
  } catch {
    return null;
  }
}

// What is right to say of each node: by its process, and by the directories of those that run.
async function truth() {
  const running = nodes.filter((node) => (processOf(node)?.state ?? 'T') !== 'T');
  const asked = await Promise.all(running.map(async (by) => ({ by, answer: await ask(by, { op: 'ls' }) })));
  const told = asked.filter(({ answer }) => answer?.ok);
  const right = new Map();
  for (const node of nodes) {
    const life = processOf(node);
    const others = told.filter(({ by }) => by !== node && by.mesh === node.mesh);
    const rows = others.flatMap(({ answer }) => answer.nodes.filter((row) => row.id === node.id));
    if (!life) right.set(node.name, ['dead', 'ended', 'away']);
    else if (life.state === 'T') right.set(node.name, ['wedged']);
    // Where a mesh is in parts, the larger part counts.
    else if (rows.length * 2 < others.length) right.set(node.name, ['starting', 'suspected', 'dead', 'unknown']);
    else if (rows.some((row) => row.suspected_by.length > 0)) right.set(node.name, ['suspected', 'starting', ...WELL]);
    else right.set(node.name, WELL);
    // The console sees a mesh through its gateways.
    if (life && !running.some((other) => other.mesh === node.mesh && other.name.includes('.gateway.')))
      right.set(node.name, [...right.get(node.name), 'unknown']);
  }
  return right;
}

const { browser, page } = await open({ path: '/nodes?sort=name' });
const shown = () =>
  page.evaluate(() =>
    Object.fromEntries(
      [...document.querySelectorAll('tbody tr')]
        .map((row) => [
          row.querySelector('a')?.textContent,
          row.querySelector('.badge')?.lastChild?.textContent?.trim(),
        ])
        .filter(([name]) => name),
    ),
  );
const word = () => page.locator('.fabric .word').innerText();
const silence = async () => Number(/heard (\d+) s/.exec(await page.locator('.fabric').innerText())?.[1] ?? NaN);

const post = (path) =>
  page.evaluate(async (to) => {
    const headers = {
      'Content-Type': 'application/json',
      Authorization: `Bearer ${sessionStorage.getItem('grapevine.token')}`,
    };
    return (await fetch(to, { method: 'POST', headers, body: '{}' })).status;
  }, path);

// One thing that goes wrong, or right again.
async function act() {
  const down = nodes.filter((node) => !processOf(node));
  const wedged = nodes.filter((node) => processOf(node)?.state === 'T');
  if (wedged.length > 0 && Math.random() < 0.6) return ['resume', pick(wedged)];
  if (down.length > 2 || (down.length > 0 && Math.random() < 0.5)) return ['restart', pick(down)];
  const up = nodes.filter((node) => processOf(node) && !wedged.includes(node));
  return [pick(['kill', 'crash', 'wedge', 'stop', 'restart']), pick(up)];
}

await until('the page has all nodes', async () => Object.keys(await shown()).length >= nodes.length, 60_000);
const began = Date.now();
const differs = new Map();
const counts = { looks: 0, acts: 0, hangs: 0, longest: 0, wrong: 0 };
const words = {}; // How often each was shown, and was right.
function wrong(what) {
  counts.wrong += 1;
  console.error(`console, after ${Math.round((Date.now() - began) / 1000)} s: ${what}`);
}
let acted = Date.now();
let hung = Date.now();
while (Date.now() - began < seconds * 1000) {
  const [right, says] = [await truth(), await shown()];
  counts.looks += 1;
  for (const [name, allowed] of right) {
    if (allowed.includes(says[name] ?? 'away')) {
      words[says[name]] = (words[says[name]] ?? 0) + 1;
      differs.delete(name);
      continue;
    }
    const since = differs.get(name) ?? Date.now();
    differs.set(name, since);
    const lasted = Date.now() - since;
    counts.longest = Math.max(counts.longest, lasted);
    if (lasted > LATE_MS) {
      wrong(`${name} is shown as '${says[name]}' for ${lasted} ms, and is one of ${allowed.join(', ')}`);
      differs.delete(name);
    }
  }
  if (!onlyWatches && Date.now() - acted > ACT_MS) {
    const [action, node] = await act();
    if (action === 'crash') process.kill(processOf(node).pid, 'SIGKILL');
    else void post(`/api/nodes/${node.id}/${action}`);
    counts.acts += 1;
    console.log(`after ${Math.round((Date.now() - began) / 1000)} s: ${action} ${node.name}`);
    acted = Date.now();
  }
  if (consolePid > 1 && Date.now() - hung > 180_000) {
    process.kill(consolePid, 'SIGSTOP');
    const stopped = Date.now();
    while (Date.now() - stopped < 15_000) {
      if ((await word()) === 'live' && Date.now() - stopped > FRESH_MS)
        wrong(`live ${Date.now() - stopped} ms after the console had stopped`);
      await page.waitForTimeout(250);
    }
    process.kill(consolePid, 'SIGCONT');
    await until('it is live again', async () => (await word()) === 'live', 30_000);
    counts.hangs += 1;
    hung = Date.now();
    differs.clear();
  }
  if ((await word()) === 'live' && (await silence()) > FRESH_MS / 1000) wrong('live over old data');
  await page.waitForTimeout(1000);
}
await browser.close();
console.log(JSON.stringify({ seconds, ...counts, words }));
process.exit(counts.wrong > 0 ? 1 : 0);
