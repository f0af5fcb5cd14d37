// The topology of a small fabric: its cards, its graph, and where its links lead.

import { api, check, heading, query, someNode, until } from './check.mjs';

const framesOf = (canvas) => canvas.getAttribute('data-frames').then(Number);

// A place on the screen where this link is, and no other above it.
const pointOn = (wire) =>
  wire.evaluate((group) => {
    const path = group.querySelector('.reach');
    const { x, y } = path.ownerSVGElement.getBoundingClientRect();
    for (let along = 0; along < path.getTotalLength(); along += 2) {
      const point = path.getPointAtLength(along);
      const at = { x: Math.round(x + point.x), y: Math.round(y + point.y) };
      if (document.elementFromPoint(at.x, at.y) === path) return at;
    }
    return null;
  });

async function pointAt(page, look) {
  const at = await until(
    `a link that is ${look}`,
    async () => {
      for (const wire of await page.locator(`.wire[data-look=${look}]`).all()) {
        const point = await pointOn(wire);
        if (point) return point;
      }
      return null;
    },
    45_000,
  );
  await page.mouse.move(at.x, at.y);
  return at;
}

export async function cards_say_what_the_world_says({ page, open }) {
  const node = await someNode((each) => each.memory_budget_kib > 0);
  await open('/topology');
  await until(
    'a card for each node',
    async () => (await page.locator('.node-card').count()) === (await api('/api/world')).nodes.length,
  );
  const card = page.locator('.node-card', { has: page.locator(`[data-node="${node.id}"]`) });
  await card.getByText(new RegExp(`/ ${node.memory_budget_kib / 1024} MiB`)).waitFor();
  await page.locator('.role-leaf').first().waitFor();
  await card.getByRole('button', { name: `Kill ${node.name}` }).click();
  await page
    .getByRole('dialog', { name: `Kill ${node.name}?` })
    .getByRole('button', { name: 'Cancel' })
    .click();
  await page.locator('.card-name').first().focus();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  const second = await page.locator('.card-name').nth(1).getAttribute('data-node');
  await until('an arrow and Enter select the next card', () => query(page, 'node') === second);
  await page.keyboard.press('Escape');
  await until('Escape lets go', () => query(page, 'node') === null);
}

export async function a_link_leads_to_its_path_its_messages_and_their_traces({ page, open }) {
  await open('/topology');
  await pointAt(page, 'eager');
  await page.locator('.tip').getByText('direct', { exact: true }).waitFor();
  await page
    .locator('.tip')
    .getByText(/^[0-9.]+ (µs|ms)$/)
    .waitFor();
  const { x, y } = await pointAt(page, 'delivery');
  await page.mouse.click(x, y);
  const panel = page.getByRole('complementary', { name: 'Selected link' });
  await panel.getByRole('link', { name: /^all \d+/ }).click();
  await heading(page, /Messages/);
  const ends = new Set(
    query(page, 'between')
      .split(',')
      .map((id) => `/nodes/${id}`),
  );
  await page.locator('tbody a').first().waitFor();
  const named = await page
    .locator('tbody a[href^="/nodes/"]')
    .evaluateAll((all) => all.map((a) => a.getAttribute('href')));
  check(named.length > 0 && named.every((to) => ends.has(to)), 'messages of other nodes are shown');
  await page.locator('tbody tr', { hasText: 'acknowledged' }).locator('a').first().click();
  await page.getByText(/ sent .* handled it, and it was acknowledged after/).waitFor();
  await page.locator('.wf-network').first().waitFor();
}

export async function the_graph_can_be_steered({ page, open }) {
  const node = await someNode();
  await open(`/topology?level=graph&node=${node.id}`);
  await page.locator('.node-panel').getByText(node.name, { exact: true }).waitFor();
  const canvas = page.locator('.graph canvas');
  await until('it is drawn', async () => (await framesOf(canvas)) > 0);
  await canvas.focus();
  await page.keyboard.press('Escape');
  await until('Escape lets go', () => query(page, 'node') === null);
  await page.keyboard.press('ArrowRight');
  await until('an arrow selects', () => query(page, 'node') !== null);
  await page.keyboard.press('+');
  await until('zoom is in the address', () => query(page, 'view') !== null);
  await page.getByRole('button', { name: 'Fit' }).click();
  await until('fit takes it out', () => query(page, 'view') === null);
  const box = await canvas.boundingBox();
  await page.mouse.move(box.x + box.width / 2, box.y + box.height / 2);
  await page.mouse.wheel(0, -400);
  await until('the wheel zooms', () => query(page, 'view') !== null);
  await canvas.focus();
  await page.keyboard.press('Enter');
  await until('Enter opens the node', () => page.url().includes('/nodes/'));
  await page.goBack();
  await page.locator('.node-panel').waitFor();
}

// The browser of these tests has no WebGL (browser.mjs). This one has no canvas at all.
export async function a_browser_that_cannot_draw_says_so({ page, open }) {
  await page.addInitScript(() => (HTMLCanvasElement.prototype.getContext = () => null));
  await open('/topology?level=graph');
  await page.getByRole('link', { name: 'The view by meshes' }).click();
  await page.locator('.tile').first().waitFor();
}

export async function every_link_of_a_node_is_one_of_the_world({ page, open }) {
  const node = await someNode();
  await open(`/topology?node=${node.id}`);
  await until('the panel lists what the world says', async () => {
    const world = await api('/api/world');
    const name = (id) => world.nodes.find((each) => each.id === id)?.name ?? id.slice(0, 10);
    const said = world.links
      .filter((link) => link.a === node.id || link.b === node.id)
      .map((link) => name(link.a === node.id ? link.b : link.a))
      .sort();
    const shown = (await page.locator('.node-panel .links button').allInnerTexts()).map((text) => text.trim()).sort();
    return said.length > 0 && JSON.stringify(said) === JSON.stringify(shown);
  });
}
