// Ten thousand nodes in a hundred meshes, of bench_console_server. `run.mjs --fabric=large` does these parts and no others.

import { api, check, heading, query, until } from './check.mjs';
import { checkLooks } from './axe.mjs';

export async function meshes_are_tiles_and_the_worst_nodes_are_named({ page, open }) {
  const asked = [];
  page.on('request', (request) => asked.push(new URL(request.url())));
  await open('/topology');
  await page.locator('.fabric').getByText('live', { exact: true }).waitFor();
  await until('a tile for each mesh', async () => (await page.locator('.tile').count()) === 100);
  check(
    asked.some((url) => url.searchParams.get('overlay') === '0'),
    'the page follows all links',
  );
  await until('ten nodes are named', async () => (await page.locator('.worst li').count()) === 10, 60_000);
  await until('the first tile has a dead node', async () =>
    /dead/.test(await page.locator('.tile .counts').first().textContent()),
  );
  await page.locator('.ribbons a').first().focus();
  await page.keyboard.press('Enter');
  await page.getByText(/^Only between mesh/).waitFor();
}

export async function one_click_goes_one_level_down({ page, open }) {
  await open('/topology');
  await page
    .locator('.heat')
    .first()
    .hover({ position: { x: 9, y: 9 } });
  const name = await page.locator('.tip .subject b').innerText();
  await page.mouse.down();
  await page.mouse.up();
  await heading(page, new RegExp(`/ ${name.split('.')[0]} 100 nodes`));
  await page.locator('.graph canvas').waitFor();
  await page.locator('.node-panel .subject').getByText(name).waitFor();
  await page.keyboard.press('Escape');
  // A gateway that tells of its mesh never dies here.
  const { nodes } = await api('/api/world?links_max=0');
  const { id, mesh } = nodes.find((node) => node.here);
  await open(`/topology?mesh=${mesh}&node=${id}`);
  await page.locator('.node-panel .links button').first().waitFor();
}

export async function a_node_is_found_by_the_pointer({ page, open }) {
  await open('/topology?mesh=mesh7');
  const box = await page.locator('.graph canvas').boundingBox();
  let step = 0;
  await until('the pointer is on a node', async () => {
    step += 7;
    await page.mouse.move(box.x + 100 + (step % 400), box.y + box.height / 3 + step / 9);
    return (await page.locator('.tip .subject b').count()) > 0;
  });
  await page.mouse.down();
  await page.mouse.up();
  await until('a click selects it', () => query(page, 'node') !== null);
  await page.locator('.node-panel .subject').getByText('mesh7.').waitFor();
}

export async function what_is_too_large_is_said({ page, open }) {
  await open('/topology?level=cards');
  await page.getByText('10000 nodes are too many for the view “Cards”').waitFor();
  await open('/paths');
  await page.getByText('too many links for one page').waitFor();
  await page.getByLabel('Mesh').selectOption('mesh3');
  await page.locator('tbody button').first().waitFor();
}

export async function large_pages_are_accessible_and_fit(tools) {
  await checkLooks(tools, { meshes: '/topology', mesh: '/topology?mesh=mesh2' }, '.topology');
}
