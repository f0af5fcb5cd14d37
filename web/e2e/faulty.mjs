// Two meshes of a gateway and a broker, whose nodes are cut off from each other on purpose. `run.mjs --fabric=faulty` does
// these parts, in the order of their names. It needs GRAPEVINE_NODES, and GRAPEVINE_BIN_DIR for the command.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { checkLooks } from './axe.mjs';
import { api, check, until } from './check.mjs';

const LATE_MS = 60_000;
const CHART_STEP_MS = 10_000;

const nodesOf = (prefix) => JSON.parse(process.env.GRAPEVINE_NODES).filter(({ name }) => name.startsWith(prefix));
const grapevine = (...words) => promisify(execFile)(`${process.env.GRAPEVINE_BIN_DIR}/grapevine`, words);

// A fault lasts until the socket is closed.
async function ask(node, request) {
  const socket = connect(`${node.data_dir}/control.sock`);
  socket.write(`${JSON.stringify(request)}\n`);
  const [line] = await once(createInterface({ input: socket }), 'line');
  const answer = JSON.parse(line);
  check(answer.ok, line);
  if (request.op !== 'fault') socket.destroy();
  return { ...answer, socket };
}

async function whileCut(nodes, others, work) {
  const faults = await Promise.all(
    nodes.map((node) => ask(node, { op: 'fault', loss: 1, peers: others.map(({ id }) => id) })),
  );
  try {
    await work();
  } finally {
    for (const { socket } of faults) socket.destroy();
  }
}

// Whether a canvas has pixels in the colour of this custom property.
const hasInk = (canvas, ink) =>
  canvas.evaluate((element, name) => {
    const probe = new OffscreenCanvas(1, 1).getContext('2d');
    probe.fillStyle = getComputedStyle(element).getPropertyValue(name);
    probe.fillRect(0, 0, 1, 1);
    const wanted = probe.getImageData(0, 0, 1, 1).data;
    const { data } = element.getContext('2d').getImageData(0, 0, element.width, element.height);
    const isWanted = (at) => data[at + 3] > 200 && [0, 1, 2].every((i) => Math.abs(data[at + i] - wanted[i]) < 6);
    for (let at = 0; at < data.length; at += 4) if (isWanted(at)) return true;
    return false;
  }, ink);

export async function a_run_from_a_terminal_is_on_the_chaos_page({ page, open }) {
  const [{ name }] = nodesOf('mesh2.broker');
  await open('/chaos');
  await grapevine('chaos', 'run', 'restart-node', name);
  const story = page.getByRole('region', { name: 'What happens' });
  await story.getByText(`grapevine chaos run restart-node ${name}`).waitFor();
  await story.getByText(/noticed after/).waitFor();
  await story.locator('.run-head').getByText('passed').waitFor();
}

export async function b_a_pair_is_shown_as_its_first_node_sees_it(tools) {
  const { page, open } = tools;
  const [[gateway], [broker], [far]] = ['mesh1.gateway', 'mesh1.broker', 'mesh2.broker'].map(nodesOf);
  const pair = page.getByRole('region', { name: 'Between two nodes' });
  const says = (from, words) =>
    pair
      .locator('section')
      .filter({ hasText: `as ${from.name} sees it` })
      .getByRole('status')
      .getByText(words)
      .waitFor({ timeout: LATE_MS });
  await open('/paths');
  await pair.getByLabel('to', { exact: true }).fill(far.name);
  await whileCut([far], [broker], async () => {
    await pair.getByLabel('Ping from').fill(gateway.name);
    await says(gateway, /in [0-9.]+ [µm]?s, directly at 127/);
    await pair.getByLabel('Ping from').fill(broker.name);
    await says(broker, 'no answer');
    const text = await pair.innerText();
    check(!text.includes('connected over'), `the blocked pair is called connected: ${text}`);
  });
  await checkLooks(tools, { pair: `/paths?from=${gateway.name}&to=${far.name}` }, '.pair .detail');
}

export async function c_failing_messages_are_counted_and_red({ page, open }) {
  const [sender] = nodesOf('mesh1.broker');
  await whileCut(nodesOf('mesh2'), nodesOf('mesh1'), async () => {
    const send = () => ask(sender, { op: 'send', name: 'mesh2.broker', deadline_ms: 300 });
    await Promise.all(Array.from({ length: 5 }, send));
  });
  await open('/services');
  const row = page.getByRole('row').filter({ hasText: /mesh1\.broker\s*mesh2\.broker/ });
  const failed = async () => Number((await row.locator('.tone-bad').allInnerTexts()).join().replace(/\D/g, ''));
  await until('all five are counted as failed', async () => (await failed()) >= 5, LATE_MS); // A trial sends some too.
  await page.locator('.map path.failing').first().waitFor({ state: 'attached' });
  await open('/topology');
  await page.locator('.wire[data-look=failing]').first().waitFor({ state: 'attached' });
  await page
    .locator('.lane-flow')
    .getByText(/to mesh2, [0-9]+% failed/)
    .waitFor();
  await open('/topology?level=graph');
  await until('the graph has a red link', () => hasInk(page.locator('.graph canvas'), '--bad'));
  await open('/topology?level=meshes');
  await page.locator('.ribbons path.failing').first().waitFor({ state: 'attached' });
  await open('/paths');
  await page.locator('tbody tr').first().locator('.tone-bad').getByText('messages fail').waitFor();
}

export async function d_a_chart_is_drawn_from_its_first_answer({ page, open }) {
  let answers = 0;
  page.on('response', (response) => (answers += Number(response.url().includes('/api/metrics/mesh.node.ram_used_gb'))));
  await open('/charts?q=ram_used');
  await page.getByRole('link', { name: 'mesh.node.ram_used_gb' }).click();
  await until('a line is drawn', () => hasInk(page.locator('.chart canvas'), '--accent'));
  check(answers === 1, 'the chart was blank until it asked again');
}

// The fault of the first part is in the chart's ten minutes, but before the first value of its line.
export async function e_a_fault_before_the_first_value_is_marked({ page, open }) {
  const [{ ended_unix_ms: ended }] = (await api('/api/experiments')).runs;
  await until('the step of the chart that has the fault is over', () => Date.now() > ended + CHART_STEP_MS);
  await grapevine('lab', 'spawn', 'mesh1.compute');
  await open('/charts?metric=mesh.node.cpu_used_cores&type=compute');
  await page.getByText('1 fault in this time').waitFor();
}

export async function f_a_refused_connection_is_on_the_map_with_its_reason({ page, open }) {
  const [[gateway], [broker]] = ['mesh1.gateway', 'mesh1.broker'].map(nodesOf);
  await ask(broker, { op: 'forwarding', expose: ['pg=1'] });
  const { code } = await grapevine('why', `${broker.name}/pg`, '--node', gateway.name).catch((error) => error);
  check(code === 5, `why has ended with ${code}`);
  await open('/services');
  const row = page.getByRole('row').filter({ hasText: /mesh1\.gateway\s*mesh1\.broker\/pg/ });
  await row.getByText(`not allowed: no rule names ${gateway.name}`).waitFor({ timeout: LATE_MS });
  await page.locator('.map text').getByText('mesh1.broker/pg').waitFor();
}
