// Drives every page and action of the console in a headless Chromium; prints a line a part, and exits with 1 if one
// failed, naming all that did.
//
//   node e2e/run.mjs [--fabric=faulty|hosts|large|relayed] [PART...]
//
// Environment: GRAPEVINE_CONSOLE (base URL), GRAPEVINE_TOKEN, CHROMIUM. The fabric needs two meshes and a supervisor;
// nodes are spawned, stopped and killed in it.

import { BASE, TOKEN, launch, newPage } from './browser.mjs';
import * as actions from './actions.mjs';
import * as experiments from './experiments.mjs';
import * as faulty from './faulty.mjs';
import * as hosts from './hosts.mjs';
import * as jobs from './jobs.mjs';
import * as large from './large.mjs';
import * as looks from './looks.mjs';
import * as relayed from './relayed.mjs';
import * as topology from './topology.mjs';
import * as views from './views.mjs';

const FABRICS = {
  '--fabric=faulty': faulty,
  '--fabric=hosts': hosts,
  '--fabric=large': large,
  '--fabric=relayed': relayed,
};
const fabric = FABRICS[process.argv[2]];
const parts = fabric ?? { ...experiments, ...jobs, ...topology, ...views, ...actions, ...looks };
const wanted = process.argv.slice(fabric ? 3 : 2);
const unknown = wanted.filter((name) => !(name in parts));
if (unknown.length > 0) {
  console.error(`no such part: ${unknown.join(', ')}; there are ${Object.keys(parts).join(', ')}`);
  process.exit(2);
}

const DEADLINE_MS = 420_000; // Of each part: one that hangs ends the run, and leaves no browser behind.

const browser = await launch();
const failed = [];
async function run(name, part) {
  const { context, page, problems } = await newPage(browser);
  page.setDefaultTimeout(15_000);
  const began = Date.now();
  try {
    const note = await part({
      page,
      problems,
      base: BASE,
      open: (path, hash = `#token=${TOKEN}`) => page.goto(BASE + path + hash),
      token: TOKEN,
    });
    if (problems.length > 0) throw new Error(problems.join('\n  '));
    console.log(`ok      ${name} (${((Date.now() - began) / 1000).toFixed(1)} s${note ? `; ${note}` : ''})`);
  } catch (error) {
    failed.push(name);
    console.log(`FAILED  ${name}: ${error instanceof Error ? error.message : String(error)}`);
    if (process.env.E2E_SHOTS)
      await page.screenshot({ path: `${process.env.E2E_SHOTS}/failed-${name}.png` }).catch(() => undefined);
  }
  await context.close();
}

for (const [name, part] of Object.entries(parts)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  const late = new Promise((resolve) => setTimeout(resolve, DEADLINE_MS, 'late').unref());
  if ((await Promise.race([run(name, part), late])) !== 'late') continue;
  failed.push(`${name} did not end within ${DEADLINE_MS / 1000} s`);
  break;
}
await browser.close();
console.log(failed.length > 0 ? `failed: ${failed.join(', ')}` : 'all parts passed');
process.exit(failed.length > 0 ? 1 : 0);
