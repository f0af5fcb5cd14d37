// Faults and tests from the pages, on real nodes: done, seen by whom, marked wherever it is looked at, and ended.

import { api, check, heading, query, someNode, until } from './check.mjs';

const FAULT_MS = 90_000; // Until all are well, and a fault was noticed and has healed.

async function lastRun() {
  const { runs } = await api('/api/experiments');
  return runs[runs.length - 1];
}

// Nothing of a form is below the screen of a desk.
async function fits(page, locator, what) {
  const box = await locator.boundingBox();
  const { height } = page.viewportSize();
  check(box && box.y + box.height <= height, `${what} is below the screen: ${JSON.stringify(box)}`);
}

export async function a_fault_is_applied_and_followed({ page, open, base }) {
  const node = await someNode((each) => each.type === 'broker');
  await open('/chaos');
  const form = page.getByRole('form', { name: 'Apply a fault' });
  await form.getByLabel('What').selectOption('wedge-node');
  await form.getByRole('combobox', { name: 'Node', exact: true }).selectOption(node.name);
  const apply = form.getByRole('button', { name: 'Apply' });
  await fits(page, apply, 'the button that applies');
  // In a second tab: a page that is open goes on by itself.
  const beside = await page.context().newPage();
  await beside.goto(`${base}/topology`);
  await until('the topology is drawn', async () => (await beside.locator('.lane').count()) > 0, 60_000);
  const marked = beside.getByText(`Fault at work: wedge-node ${node.name}`).waitFor({ timeout: FAULT_MS });
  await apply.click();
  await marked;
  await beside.locator('.node-card.hurt').waitFor();
  await beside.close();
  const story = page.getByRole('region', { name: 'What happens' });
  await story.getByText(`wedge-node ${node.name}`, { exact: true }).waitFor({ timeout: FAULT_MS });
  await story
    .getByText(/noticed after [0-9.]+ m?s/)
    .first()
    .waitFor({ timeout: FAULT_MS });
  await story.getByText(/well again/).waitFor({ timeout: FAULT_MS });
  await story.locator('.run-head').getByText('passed').waitFor({ timeout: FAULT_MS });
  const run = await lastRun();
  check(run.outcome === 'passed', `it ended as ${run.outcome}`);
  const observers = run.events.filter((event) => event.event === 'noticed').length;
  check((await story.locator('.noticed li').count()) === observers, 'not everybody who noticed is named');
}

export async function a_fault_is_marked_where_its_effects_are({ page, base, open }) {
  await open('/timeline?kind=fault');
  const row = page.getByRole('link', { name: /^wedge-node / }).first();
  await row.click();
  await heading(page, /Chaos/);
  check(query(page, 'at') !== null, 'the link does not say which one');
  await page.locator('.steps .meant').waitFor();
  await until('a metric has come', async () => (await api('/api/metrics')).metrics.length > 0, 60_000);
  const { metrics } = await api('/api/metrics');
  const metric = metrics.find((each) => each.name === 'mesh.node.cpu_used_cores') ?? metrics[0];
  await page.goto(`${base}/charts?metric=${metric.name}`);
  const faults = page.getByText(/^[0-9]+ faults? in this time$/);
  await faults.waitFor({ timeout: 60_000 });
  await faults.click();
  await page
    .getByRole('link', { name: /wedge-node / })
    .first()
    .waitFor();
}

export async function a_soak_is_started_and_stopped({ page, open }) {
  await open('/chaos');
  const form = page.getByRole('form', { name: 'Soak' });
  await form.getByLabel('Minutes').fill('10');
  const start = form.getByRole('button', { name: 'Start the soak' });
  await fits(page, start, 'the button that starts a soak');
  await start.click();
  const story = page.getByRole('region', { name: 'What happens' });
  await story.getByText(/chaos soak --for 10m/).waitFor({ timeout: 40_000 });
  await page.getByText(/is at work. Wait for its end, or stop it/).waitFor();
  await story.getByRole('button', { name: 'Stop' }).click();
  await story.getByText('stopped').waitFor({ timeout: 40_000 });
  check((await lastRun()).state === 'ended', 'it goes on');
}

export async function a_wrong_fault_is_told_beside_its_form({ page, open }) {
  await open('/chaos');
  const form = page.getByRole('form', { name: 'Apply a fault' });
  await form.getByLabel('What').selectOption('slow-link');
  await form.getByLabel('delay').fill('9h');
  await form.getByRole('button', { name: 'Apply' }).click();
  await form.getByRole('alert').waitFor();
  check((await form.getByRole('alert').innerText()).includes('delay'), 'the error does not name the parameter');
}

export async function without_permission_nothing_is_offered({ page, open }) {
  await page.route('**/api/experiments', async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: { ...(await response.json()), allows_faults: false } });
  });
  await open('/chaos');
  await page.locator('main').getByText('grapevine up --allow-faults').waitFor();
  const apply = page.getByRole('button', { name: 'Apply' });
  check((await apply.getAttribute('aria-disabled')) === 'true', 'it offers what will be refused');
}

export async function tests_are_run_from_their_page({ page, open }) {
  const { tests, why_no_tests: none } = await api('/api/experiments');
  await open('/tests');
  await heading(page, /Tests/);
  if (tests.length === 0) {
    await page.locator('main').getByText(none).waitFor();
    return none;
  }
  const [{ name }] = tests;
  await page.getByRole('button', { name: `Run ${name}`, exact: true }).click();
  const row = page.getByRole('row').filter({ hasText: name });
  await row.getByText(/passed|skipped|failed/).waitFor({ timeout: FAULT_MS });
  return `${name}: ${await row.locator('.badge').first().innerText()}`;
}
