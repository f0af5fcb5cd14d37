// Pages, addresses, filters, and what is live.

import { api, check, heading, query, someNode, until } from './check.mjs';
import { pagePaths } from './pages.mjs';

const SENT_MS = 45_000; // Nodes send their metrics twice a minute.

export async function every_page_has_its_heading({ page, base, open }) {
  await open('/topology');
  for (const [name, path] of Object.entries(await pagePaths())) {
    await page.goto(base + path);
    await page.getByRole('heading', { level: 1 }).waitFor();
    await until(`${name} shows something`, async () => (await page.locator('main').innerText()).length > 20);
    const problems = await page.locator('.problem').allInnerTexts();
    check(problems.length === 0, `${name}: ${problems[0]}`);
  }
}

export async function the_token_leaves_the_address({ page, open, token }) {
  await open('/nodes');
  await heading(page, /Nodes/);
  check(!page.url().includes(token), `the token is still in ${page.url()}`);
  check((await page.evaluate(() => sessionStorage.getItem('grapevine.token'))) === token, 'the token is not kept');
  await page.reload();
  await heading(page, /Nodes/);
  const spawn = page.getByRole('button', { name: 'Spawn…' });
  await until('the tab still has its token', async () => (await spawn.getAttribute('aria-disabled')) === 'false');
}

export async function without_a_token_it_only_reads({ page, open }) {
  await open('/nodes', '');
  await page.locator('main').getByText('open the link that').waitFor();
  await page.getByRole('button', { name: 'Spawn…' }).click({ force: true });
  check((await page.locator('dialog').count()) === 0, 'a dialog opened without a token');
}

export async function filters_are_in_the_address({ page, open, base }) {
  const { nodes } = await api('/api/world');
  const brokers = nodes.filter((node) => node.type === 'broker').length;
  await open('/nodes');
  await heading(page, new RegExp(`Nodes ${nodes.length}`));
  await page.getByLabel('Type').selectOption('broker');
  await heading(page, new RegExp(`${brokers} of`));
  check(query(page, 'type') === 'broker', 'the type is not in the address');
  await page.getByLabel('Find').fill('no such node');
  await page.getByText('No node fits').waitFor();
  await page.goto(`${base}/nodes?type=broker&sort=-name`);
  const names = await until('rows', async () => {
    const all = await page.locator('tbody a').allInnerTexts();
    return all.length > 1 && all;
  });
  check(
    names.every((name) => name.includes('.broker.')),
    'the filter of the address does not hold',
  );
  check(names[0] > names[1], 'the order of the address does not hold');
  await page.getByRole('button', { name: /Name/ }).click();
  await until('a click sorts', () => query(page, 'sort') === 'name');
  await page.getByRole('button', { name: 'Cards' }).click();
  await page.locator('.card').first().waitFor();
}

export async function timeline_pauses_and_goes_back({ page, open, base }) {
  const { events } = await api('/api/timeline?limit=50');
  check(events.length > 0, 'nothing ever happened in this fabric');
  await open('/timeline');
  await page.locator('tbody tr').first().waitFor();
  await page.getByLabel('What').selectOption(events[0].kind);
  await until('only that kind', async () => {
    const kinds = await page.locator('tbody .badge').allInnerTexts();
    return kinds.length > 0 && kinds.every((text) => text.includes(events[0].kind.replaceAll('_', ' ')));
  });
  await page.getByRole('button', { name: 'Pause' }).click();
  await page.getByRole('button', { name: /Go on/ }).waitFor();
  await page.goto(`${base}/timeline`);
  await page.locator('.moment').first().click();
  await page.locator('.then-stage .topology').waitFor();
  check(query(page, 'at') !== null, 'the moment is not in the address');
  await until(
    'the past is drawn',
    async () => Number(await page.locator('.then-stage canvas').getAttribute('data-frames')) > 0,
  );
  await page.getByRole('button', { name: 'To now' }).click();
  await until('back to now', () => query(page, 'at') === null);
  await page.locator('#moment').focus();
  await page.keyboard.press('ArrowLeft');
  await page.keyboard.press('ArrowLeft');
  await until('the scrubber sets the moment', () => query(page, 'at') !== null);
}

const someTraces = () =>
  until('nodes send traces', async () => {
    const { traces } = await api('/api/traces?limit=20');
    return traces.length > 0 && traces;
  });

export async function a_trace_has_an_address({ page, open, base }) {
  const traces = await someTraces();
  await open('/traces');
  await page.locator('tbody a').first().waitFor();
  await page.getByLabel('Trace id').fill(traces[0].trace_id);
  await page.keyboard.press('Enter');
  await page.locator('.wf-row').first().waitFor();
  check(page.url().includes(traces[0].trace_id), 'the trace is not in the address');
  check((await page.locator('.wf-critical').count()) > 0, 'no critical path');
  check((await page.locator('.wf-ruler .wf-track span').count()) > 1, 'no ruler');
  await page.locator('.wf-row').first().click();
  await page.locator('.wf-detail').waitFor();
  const address = page.url();
  await page.goto('about:blank');
  await page.goto(address);
  await page.locator('.wf-detail').waitFor();
  await page.goto(`${base}/traces/zz`);
  await page.locator('.problem').getByText('zz').waitFor();
}

export async function a_trace_leads_to_jaeger_and_back({ page, open }) {
  const traces = await someTraces();
  const id = traces[0].trace_id;
  for (const [jaeger, links] of [
    ['http://127.0.0.1:16686/', 1],
    ['javascript:alert(1)', 0],
    [null, 0],
  ]) {
    await page.unroute('**/api/world?*');
    await page.route('**/api/world?*', async (route) =>
      route.fulfill({ json: { ...(await (await route.fetch()).json()), jaeger } }),
    );
    await open(`/traces/${id}`);
    await page.reload();
    await page.locator('.wf-row').first().waitFor();
    await page.locator('.fabric').getByText('live', { exact: true }).waitFor();
    const link = page.getByRole('link', { name: 'In Jaeger' });
    await until(`${links} links with ${jaeger}`, async () => (await link.count()) === links);
    if (links > 0) check((await link.getAttribute('href')) === `http://127.0.0.1:16686/trace/${id}`, 'a wrong link');
  }
  await open('/traces');
  await page.getByLabel('Trace id').fill(`http://127.0.0.1:16686/trace/${id.replace(/^0+/, '')}?uiFind=x`);
  await page.keyboard.press('Enter');
  await page.locator('.wf-row').first().waitFor();
  check(page.url().endsWith(id), `${page.url()} is not of ${id}`);
}

export async function a_chart_is_drawn({ page, open }) {
  const metrics = await until(
    'nodes send metrics',
    async () => {
      const said = await api('/api/metrics');
      return said.metrics.length > 0 && said.metrics;
    },
    SENT_MS,
  );
  await open(`/charts?metric=${metrics[0].name}`);
  await page.locator('.chart canvas').waitFor({ timeout: SENT_MS }); // Of what grows two samples are needed.
  await page.getByLabel('A line each').selectOption('mesh');
  await until(
    'grouped by mesh',
    async () => (await page.locator('.plain tbody tr').count()) >= 1 && query(page, 'by') === 'mesh',
  );
}

export async function a_node_says_by_which_way_it_is_reached({ page, open }) {
  const reached = await until('a node is connected with the one that is asked of it', async () => {
    const world = await api('/api/world');
    for (const { id } of world.nodes.filter((node) => node.here && node.state === 'member')) {
      const paths = (await api(`/api/nodes/${id}`)).why?.paths ?? [];
      const used = paths.find((path) => path.active);
      if (used) return { id, remote: used.remote };
    }
    return null;
  });
  await open(`/nodes/${reached.id}`);
  const row = page.getByRole('region', { name: 'Table of paths' }).locator('tr', { hasText: 'in use' });
  await row.first().waitFor();
  const said = (await api(`/api/nodes/${reached.id}`)).why.paths.find((path) => path.active)?.remote;
  const text = await row.first().innerText();
  check(
    text.includes(said ?? reached.remote) || text.includes(reached.remote),
    `${reached.remote} is not in "${text}"`,
  );
}

export async function a_node_shows_its_traffic_by_purpose({ page, open }) {
  const node = (await api('/api/world')).nodes.find((each) => each.state === 'member');
  await open(`/nodes/${node.id}`);
  const table = page.getByRole('region', { name: 'Table of traffic' });
  await table.locator('tr', { hasText: /Membership.*[1-9]/ }).waitFor();
}

export async function a_lost_connection_is_said({ page, open, base }) {
  await open('/alerts');
  await page.locator('.fabric').getByText('live', { exact: true }).waitFor();
  await page.route('**/api/live*', (route) => route.abort());
  await page.reload();
  await page.getByText(/Stale since/).waitFor();
  await page.locator('.overall').waitFor();
  check(!(await page.locator('.overall').innerText()).includes('All is well'), 'called well without a connection');
  await page.unroute('**/api/live*');
  await page.getByText(/Stale since/).waitFor({ state: 'detached' });
  await page.goto(`${base}/nowhere`);
  await page.getByRole('heading', { name: 'Not found' }).waitFor();
}

// As a laptop that is opened in the morning: the wall clock has gone on, timers have not, and no word has come yet.
export async function a_page_that_slept_does_not_show_yesterday_as_now({ page, open }) {
  await open('/topology');
  await page.locator('.fabric').getByText('live', { exact: true }).waitFor();
  await page.route('**/api/world?*', (route) => route.abort());
  await page.evaluate(() => {
    const now = Date.now;
    Date.now = () => now() + 26 * 3_600_000;
  });
  await page.getByText(/Stale since \d{4}-\d\d-\d\d/).waitFor();
  check(!(await page.locator('.overall').innerText()).includes('all is well'), 'called well after a night');
  await page.unroute('**/api/world?*');
  await page.locator('.fabric').getByText('live', { exact: true }).waitFor();
  // It was the browser's clock alone that went on.
  await page.getByText(/The clock of this browser is 1 d [12] h ahead/).waitFor();
}

export async function a_stream_that_lags_is_not_live({ page, open }) {
  await page.addInitScript(() => {
    const add = EventSource.prototype.addEventListener;
    const late = (data) => JSON.stringify({ now_unix_ms: JSON.parse(data).now_unix_ms - 20_000 });
    EventSource.prototype.addEventListener = function (kind, listener) {
      return add.call(this, kind, (event) => listener(kind === 'beat' ? { data: late(event.data) } : event));
    };
  });
  await open('/topology');
  await page.getByText(/changes come later and later/).waitFor();
}

export async function a_fabric_that_outruns_the_page_is_said({ page, open }) {
  await page.route('**/api/live*', (route) =>
    route.fulfill({ contentType: 'text/event-stream', body: 'event: reset\ndata: {}\n\n' }),
  );
  await open('/topology');
  await page.getByText(/changes faster than this page can load it/).waitFor();
}

export async function anything_is_found_by_the_keyboard({ page, open }) {
  const node = await someNode();
  await open('/topology');
  await page.locator('.node-card').first().waitFor();
  await page.keyboard.press('/');
  await page.getByRole('combobox', { name: 'Search for' }).fill(node.name.split('.').reverse().join(' '));
  await page.getByRole('option', { name: node.name, selected: true }).waitFor();
  await page.keyboard.press('Enter');
  await heading(page, node.name);
  await page.keyboard.type('gn');
  await heading(page, /Nodes/);
  const second = await page.locator('tbody a').nth(1).innerText();
  await until('the page has the focus', () => page.evaluate(() => document.activeElement.id === 'main'));
  await page.keyboard.type('jj');
  await page.keyboard.press('Enter');
  await heading(page, second);
}
