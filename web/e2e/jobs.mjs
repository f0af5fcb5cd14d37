// The twelve jobs of an operator, on a real run: each within three clicks from the first page, and the answer is seen
// without scrolling. And the day on which the console itself hangs.

import { api, check, query, someNode, until } from './check.mjs';

const LATE_MS = 40_000;
// So long a node reports that its loop lagged. The console's own node may, after the console was made to hang.
const ISSUE_MS = 60_000;
const CLICKS_MAX = 3;

// Opens the first page, and counts the clicks from there.
async function begin({ page, open }) {
  let clicks = 0;
  await open('/topology');
  await page.locator('.fabric').getByText('live', { exact: true }).waitFor();
  const click = async (target) => {
    clicks += 1;
    check(clicks <= CLICKS_MAX, 'it takes more than three clicks');
    await target.click();
  };
  const go = (name) => click(page.getByRole('navigation').getByRole('link', { name }));
  return { click, go, verdict: page.locator('.overall') };
}

async function seen(page, target, what, timeout = LATE_MS) {
  await target.first().waitFor({ timeout });
  await until(`${what} is on the screen`, async () => {
    const box = await target.first().boundingBox();
    const { width, height } = page.viewportSize();
    return box && box.y >= 0 && box.y + Math.min(box.height, 40) <= height && box.x >= 0 && box.x < width;
  });
}

const verdictSays = (page, words) => page.locator('.overall .said').filter({ hasText: words });
const rowOf = async (id) => (await api('/api/world')).nodes.find((node) => node.id === id);
const nodeOfPage = (page, node) => page.getByRole('heading', { level: 1, name: node.name });

async function post(page, path, body) {
  return page.evaluate(
    async ([to, what]) => {
      const token = sessionStorage.getItem('grapevine.token');
      const headers = { 'Content-Type': 'application/json', Authorization: `Bearer ${token}` };
      const response = await fetch(to, { method: 'POST', headers, body: JSON.stringify(what) });
      if (!response.ok) throw new Error(`${to}: ${response.status} ${await response.text()}`);
      return response.json();
    },
    [path, body],
  );
}

const allWell = (page) =>
  seen(page, verdictSays(page, 'all is well'), 'all is well', ISSUE_MS + LATE_MS).catch(async (error) => {
    throw new Error(`${error.message}\nthe page says: ${await page.locator('.overall').innerText()}`);
  });

async function crash(node) {
  const { status } = await api(`/api/nodes/${node.id}`);
  process.kill(status.pid, 'SIGKILL');
}

async function confirm(page, click) {
  await click(page.getByRole('dialog').locator('.buttons button').last());
  await page.getByRole('dialog').waitFor({ state: 'detached', timeout: LATE_MS });
}

export async function job_is_all_well(tools) {
  await begin(tools);
  await allWell(tools.page);
}

export async function job_who_struggles_and_why(tools) {
  const { page } = tools;
  const { click, verdict } = await begin(tools);
  const { nodes } = await post(page, '/api/spawn', { mesh: 'mesh1', type: 'broker', count: 1, memory_kib: 1024 });
  await seen(page, verdictSays(page, `${nodes[0].name} uses`), 'who struggles');
  await click(verdict.getByRole('link', { name: 'Show' }));
  await seen(page, nodeOfPage(page, nodes[0]), 'its page');
  await seen(page, page.locator('.loads canvas'), 'its memory over time');
  await post(page, `/api/nodes/${nodes[0].id}/stop`, {});
  await allWell(page);
}

export async function job_why_did_it_die_and_who_says_so_and_bring_it_back(tools) {
  const { page } = tools;
  const node = await someNode((each) => each.type === 'compute');
  const { click, verdict } = await begin(tools);
  await crash(node);
  await seen(page, verdictSays(page, `${node.name} died: signal 9`), 'that it died, and how');
  await seen(page, verdictSays(page, 'accused by'), 'that others say so');
  await click(verdict.getByRole('link', { name: 'Show' }));
  await seen(page, nodeOfPage(page, node), 'its page');
  await seen(page, page.locator('.story li').filter({ hasText: ' by ' }), 'who says so');
  await click(verdict.getByRole('button', { name: 'Restart' }));
  await confirm(page, click);
  await until('it is back', async () => (await rowOf(node.id))?.trouble === 'member', LATE_MS);
  await allWell(page);
}

export async function job_where_did_a_message_go(tools) {
  const { page } = tools;
  const { click, go } = await begin(tools);
  await go('Messages');
  await seen(page, page.locator('tbody tr').getByText('acknowledged'), 'a message and what became of it');
  await click(page.locator('tbody td:first-child a').first());
  await seen(page, page.locator('.wf-row'), 'its way');
}

export async function job_how_did_a_node_start(tools) {
  const { page } = tools;
  const { click, go } = await begin(tools);
  await go('Boot');
  await click(page.locator('.card a').first());
  await seen(page, page.locator('.wf-row'), 'its steps');
}

export async function job_spawn_five_into_a_new_mesh(tools) {
  const { page } = tools;
  const { click, go } = await begin(tools);
  await go('Nodes');
  await click(page.getByRole('button', { name: 'Spawn…' }));
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Mesh').fill('fresh');
  await dialog.getByLabel('Type').selectOption('broker');
  await dialog.getByLabel('How many').fill('5');
  await click(dialog.getByRole('button', { name: 'Spawn', exact: true }));
  await seen(page, page.getByText(/Started 5 nodes/), 'that they were started');
  const born = async () => (await api('/api/world')).nodes.filter((node) => node.mesh === 'fresh');
  await until(
    'they are members',
    async () => (await born()).filter((n) => n.trouble === 'member').length === 6,
    LATE_MS,
  );
  for (const node of await born()) await post(page, `/api/nodes/${node.id}/stop`, {});
}

export async function job_kill_one_watch_and_see_the_moment_before(tools) {
  const { page } = tools;
  const node = await someNode((each) => each.type === 'compute');
  const { click } = await begin(tools);
  await page.goto(`${tools.base}/topology?node=${node.id}`); // As a click on it does.
  await click(page.locator('.node-panel').getByRole('button', { name: 'Kill' }));
  await confirm(page, click);
  await until('its mesh says so', async () => (await rowOf(node.id))?.state === 'dead', LATE_MS);
  const said = verdictSays(page, `${node.name} died: killed on request`);
  await seen(page, said, 'that it died, as was asked');
  check((await page.locator('.overall .badge').innerText()).includes('info'), 'a wish is no reason for alarm');
  const second = await begin(tools);
  await second.go('Alerts');
  await second.click(page.locator('.alerts li').filter({ hasText: node.name }).locator('.since a'));
  await seen(page, page.locator('.then-stage .topology'), 'the moment before');
  const before = await api(`/api/world/at?unix_ms=${query(page, 'at')}`);
  await post(page, `/api/nodes/${node.id}/restart`, {});
  await allWell(page);
  // On a busy machine the verdict takes so long that it was suspected by then.
  const state = before.nodes.find((each) => each.id === node.id)?.state;
  check(state !== undefined && state !== 'dead', `its mesh had not buried it then, but it was ${state}`);
}

export async function job_wedge_and_resume(tools) {
  const { page } = tools;
  const node = await someNode((each) => each.type === 'broker');
  const { click } = await begin(tools);
  await page.goto(`${tools.base}/topology?node=${node.id}`);
  await click(page.locator('.node-panel').getByRole('button', { name: 'Wedge' }));
  await confirm(page, click);
  await seen(page, verdictSays(page, `${node.name} is frozen`), 'that it is frozen');
  await until('its mesh takes it for dead', async () => (await rowOf(node.id))?.state === 'dead', LATE_MS);
  const second = await begin(tools);
  await second.click(second.verdict.getByRole('button', { name: 'Resume' }));
  await confirm(page, second.click);
  await until('it is a member again', async () => (await rowOf(node.id))?.trouble === 'member', LATE_MS);
  await allWell(page);
}

export async function job_the_load_of_the_last_hour(tools) {
  const { page } = tools;
  const { click, go } = await begin(tools);
  await go('Metrics');
  await page.getByLabel('Find').fill('cpu_used');
  await click(page.getByRole('link', { name: 'mesh.node.cpu_used_cores' }));
  await page.getByLabel('Since').selectOption('3600');
  await seen(page, page.locator('.chart canvas'), 'the lines');
  await seen(page, page.getByText('millicores'), 'its unit');
}

export async function job_what_is_worth_waking_somebody_for(tools) {
  const { page } = tools;
  const node = await someNode((each) => each.type === 'broker');
  const { go } = await begin(tools);
  await crash(node);
  await go('Alerts');
  const first = page.locator('.alerts li').first();
  await seen(page, first.filter({ hasText: node.name }), 'the worst one');
  check((await first.locator('.badge').innerText()).includes('critical'), 'a crash is critical');
  await post(page, `/api/nodes/${node.id}/restart`, {});
  await allWell(page);
}

export async function a_console_that_hangs_is_not_live(tools) {
  const { page } = tools;
  const pid = Number(process.env.GRAPEVINE_CONSOLE_PID);
  check(pid > 1, 'GRAPEVINE_CONSOLE_PID is not set');
  await begin(tools);
  process.kill(pid, 'SIGSTOP');
  const began = Date.now();
  try {
    await page.getByText(/Stale since/).waitFor({ timeout: 12_000 });
    check(Date.now() - began < 10_500, `it was called live for ${Date.now() - began} ms`);
    check(!(await page.locator('.overall').innerText()).includes('all is well'), 'called well without word');
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await page.getByText(/Stale since/).waitFor({ state: 'detached', timeout: 20_000 });
  await page.locator('.fabric').getByText('live', { exact: true }).waitFor();
}
