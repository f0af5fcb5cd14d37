// Accessibility by axe in both themes, and nothing wider than the screen.

import { gzipSync } from 'node:zlib';
import { checkLooks, violations, wider } from './axe.mjs';
import { check, until } from './check.mjs';
import { pagePaths } from './pages.mjs';

const BUNDLE_BYTES_MAX = 300_000;

// Every page, opened once, in both themes and as wide as a desk's and a phone's screen: axe has nothing to say, nothing
// is wider than the screen, and nothing was refused by the policy or asked of another host (`newPage` collects these).
export async function every_page_is_accessible_and_fits(tools) {
  await checkLooks(tools, await pagePaths());
}

export async function the_bundle_is_one_and_small({ page, open }) {
  const bodies = [];
  page.on('response', (response) => response.url().includes('/assets/') && bodies.push(response.body()));
  await open('/topology');
  await page.locator('.node-card').first().waitFor();
  const bytes = (await Promise.all(bodies)).reduce((sum, body) => sum + gzipSync(body).length, 0);
  check(bodies.length === 2 && bytes < BUNDLE_BYTES_MAX, `${bodies.length} files of ${bytes} bytes`);
  return `${Math.round(bytes / 1000)} KB`;
}

export async function axe_in_dialogs({ page, open }) {
  await open('/nodes');
  const wrong = [];
  for (const name of ['Spawn…', 'Bootstrap…', 'Search', 'Keys']) {
    await page.getByRole('button', { name }).click();
    await page.getByRole('dialog').waitFor();
    wrong.push(...(await violations(page)));
    await page.keyboard.press('Escape');
  }
  check(wrong.length === 0, `\n  ${wrong.join('\n  ')}`);
}

export async function nothing_comes_from_elsewhere({ open }) {
  const policy = (await open('/topology')).headers()['content-security-policy'] ?? '';
  for (const rule of ["default-src 'none'", "script-src 'self'", "connect-src 'self'", "frame-ancestors 'none'"])
    check(policy.includes(rule), `the policy lacks ${rule}: ${policy}`);
}

export async function the_theme_can_be_chosen({ page, open }) {
  await open('/topology');
  const ground = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  await page.getByLabel('Colours').selectOption('light');
  check((await ground()) === 'rgb(246, 248, 250)', `light is ${await ground()}`);
  await page.reload();
  await page.getByLabel('Colours').waitFor();
  check((await ground()) === 'rgb(246, 248, 250)', 'the choice was forgotten');
  await page.getByLabel('Colours').selectOption('dark');
  check((await ground()) === 'rgb(13, 17, 23)', `dark is ${await ground()}`);
}

export async function something_is_painted({ page, open }) {
  await open('/topology');
  const first = await until('a first paint', () =>
    page.evaluate(() => performance.getEntriesByName('first-contentful-paint')[0]?.startTime),
  );
  return `first contentful paint after ${Math.round(first)} ms; a figure, not a test`;
}

// Names and texts of any length, script and direction are text, and move nothing.
export async function what_others_wrote_breaks_no_layout({ page, open }) {
  const odd = [
    'x'.repeat(300),
    '\u202e\u05d0\u05d1'.repeat(40),
    '<b onclick=alert(1)>',
    '\u{1f4a5}'.repeat(60),
    'a\nb\tc',
  ];
  await page.route('**/api/world?*', async (route) => {
    const world = await (await route.fetch()).json();
    world.nodes.forEach((node, i) => (node.name = odd[i % odd.length] + i));
    world.alerts = odd.map((text, i) => ({
      id: `odd${i}`,
      severity: 'warning',
      subject: text,
      node: null,
      text,
      since_unix_ms: world.now_unix_ms,
      kind: 'odd',
      seen_unix_ms: null,
    }));
    world.verdict = { overall: 'warning', text: odd[0], alert: 'odd0', since_unix_ms: world.now_unix_ms, seen: 0 };
    await route.fulfill({ json: world });
  });
  const wrong = [];
  for (const path of [
    '/topology',
    '/topology?level=meshes',
    '/paths',
    '/nodes',
    '/nodes?view=cards',
    '/cache',
    '/alerts',
  ]) {
    await open(path);
    await page.getByRole('heading', { level: 1 }).waitFor();
    await until('it is filled', async () => (await page.locator('main').innerText()).length > 200);
    for (const [width, height] of [
      [1280, 800],
      [390, 844],
    ]) {
      await page.setViewportSize({ width, height });
      wrong.push(...(await wider(page)).map((text) => `${path}, ${width} px: ${text}`));
    }
    check((await page.locator('main b[onclick]').count()) === 0, `${path}: a name became markup`);
  }
  check(wrong.length === 0, `\n  ${wrong.join('\n  ')}`);
}
