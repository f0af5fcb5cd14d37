// What axe says of a page in both themes, on a desk and on a phone, and whether it is wider than the screen.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { check, until } from './check.mjs';

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

// How a page is looked at: all rules in one theme and size each, and those of colours in the other theme of that size.
const CONTRAST = { runOnly: ['color-contrast'] };
const LOOKS = [
  [1280, 800, 'dark', {}],
  [1280, 800, 'light', CONTRAST],
  [390, 844, 'light', {}],
  [390, 844, 'dark', CONTRAST],
];

export async function violations(page, rules = {}) {
  if (!(await page.evaluate(() => 'axe' in globalThis))) await page.evaluate(axe);
  const result = await page.evaluate((which) => globalThis.axe.run(document, which), {
    resultTypes: ['violations'],
    ...rules,
  });
  return result.violations.map(
    (each) =>
      `${each.id}: ${each.nodes
        .slice(0, 3)
        .map((node) => `${node.target.join(' ')} (${node.failureSummary?.split('\n')[1]?.trim()})`)
        .join(', ')}`,
  );
}

export async function wider(page) {
  const by = await page.evaluate(
    () =>
      Math.max(document.documentElement.scrollWidth, document.querySelector('main')?.scrollWidth ?? NaN) - innerWidth,
  );
  return by <= 0 ? [] : [`${by} px wider than the screen`];
}

// Each of the paths, once `ready` is there.
export async function checkLooks({ page, open, base, problems }, paths, ready = 'h1') {
  await open('/topology');
  const wrong = [];
  for (const [name, path] of Object.entries(paths)) {
    await page.goto(base + path);
    await page.locator('.fabric').getByText('live', { exact: true }).waitFor();
    await page.locator(ready).first().waitFor();
    await until(`${name} is filled`, async () => (await page.locator('main').innerText()).length > 20);
    for (const [width, height, scheme, rules] of LOOKS) {
      await page.setViewportSize({ width, height });
      await page.emulateMedia({ colorScheme: scheme });
      await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
      const said = [...(await wider(page)), ...(await violations(page, rules))];
      wrong.push(...said.map((text) => `${name}, ${scheme}, ${width} px: ${text}`));
    }
  }
  wrong.push(...problems);
  check(wrong.length === 0, `\n  ${wrong.join('\n  ')}`);
}
