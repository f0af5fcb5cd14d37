// The six hosts of tests/nat_hosts.py, of which five are known only over the mesh. `run.mjs --fabric=hosts PART` does one of
// these parts. With E2E_SHOTS, it leaves a picture of each page in that folder.

import { checkLooks } from './axe.mjs';
import { api, check, until } from './check.mjs';

const HOSTS = ['vps', 'nas', 'laptop', 'cloud', 'db', 'app'];
const PATIENCE_MS = 120_000;

async function nodesByHost() {
  return Object.fromEntries((await api('/api/world')).nodes.map((node) => [node.host, node]));
}

async function shows({ page, open }, name, path, texts, within = page.locator('main')) {
  await open(path);
  let lacking = texts;
  await until(
    `${path} is filled`,
    async () => {
      const shown = (await within.allInnerTexts()).join('\n');
      lacking = texts.filter((text) => (text instanceof RegExp ? !text.test(shown) : !shown.includes(text)));
      return lacking.length === 0;
    },
    PATIENCE_MS,
  ).catch(() => check(false, `${path} lacks ${lacking.join(', ')}`));
  if (process.env.E2E_SHOTS) await page.screenshot({ path: `${process.env.E2E_SHOTS}/${name}.png` });
}

export async function every_page_is_filled(tools) {
  const nodes = await nodesByHost();
  const names = HOSTS.map((host) => `${nodes[host].mesh}.${host}`);
  const trace = await until(
    'a request across the meshes is one trace',
    async () =>
      (await api('/api/traces?limit=200')).traces.find((each) => each.resources > 1 && each.name === 'mesh.deliver'),
    PATIENCE_MS,
  );
  const pages = {
    hosts: ['/', [...HOSTS, '6 of 6 present', 'photos', 'pg', 'keeps **', 'relayed', 'direct', nodes.db.version]],
    services: ['/services', [/photos\s+nas\s+laptop\W+relay/, /pg\s+db\s+app/, '127.0.0.1:5432']],
    topology: ['/topology', ['home', 'office', ...HOSTS]],
    nodes: ['/nodes', names],
    node: [`/nodes/${nodes.db.id}`, [nodes.db.name, nodes.cloud.name, 'random port']],
    paths: ['/paths', [...names, 'relay']],
    cache: ['/cache', [nodes.nas.name]],
    topics: ['/topics', ['sensors/cellar', `keeper ${nodes.vps.name}`, /archive\s+sensors\/\*\*\s+0/]],
    'their-topics': [`/topics?node=${nodes.db.name}`, ['orders/new', `keeper ${nodes.db.name}`]],
    members: ['/members', ['nas', 'laptop']],
    timeline: ['/timeline', ['the console started']],
    messages: ['/messages', ['home.laptop', 'office.db']],
    trace: [`/traces/${trace.trace_id}`, [nodes.laptop.name, nodes.db.name]],
    charts: ['/charts', ['mesh.']],
    boot: ['/boot', HOSTS.map((host) => nodes[host].name)],
    booted: [`/boot?node=${nodes.app.name}`, [nodes.app.name, /\d ms/]],
  };
  for (const [name, [path, texts]] of Object.entries(pages)) await shows(tools, name, path, texts);
  check(!/Chaos|Experiments/i.test(await tools.page.locator('nav').first().innerText()), 'it offers experiments');
  const { verdict } = await api('/api/world');
  check(verdict.overall === 'well', `nothing is wrong, but it says: ${verdict.text}`);
  await checkLooks(tools, { hosts: '/', services: '/services' });
}

export async function each_trouble_is_named_with_its_host(tools) {
  const row = (host) =>
    tools.page
      .getByRole('row')
      .filter({ has: tools.page.locator('td:first-child, th').getByRole('link', { name: host, exact: true }) });
  const troubles = {
    laptop: [/UDP does not get through/],
    nas: [/disk of .* is full/, /backend of photos refused/],
    app: [/clock/],
    db: [/refused app .* no rule of pg/],
    cloud: [/keeper db .*lags/],
  };
  for (const [host, texts] of Object.entries(troubles)) await shows(tools, 'troubles', '/', texts, row(host));
  check(/nothing/.test(await row('vps').innerText()), `it blames the hub: ${await row('vps').innerText()}`);
  await shows(tools, 'refusals', '/services', [/pg\s+db\s+app.*allow/s, 'its backend refuses']);
}
