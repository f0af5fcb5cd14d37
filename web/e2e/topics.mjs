// The page Topics, on a console of `grapevine up --events`: the stream, its keepers and its reader, and a tail that moves.

import assert from 'node:assert/strict';
import { open } from './browser.mjs';

const { browser, page, problems } = await open({ path: '/topics' });
const table = (name) => page.getByRole('region', { name: `Table of ${name}` });
await table('logs').getByText('keeper mesh2.gateway').first().waitFor();
await table('readers').getByText('subscriber').first().waitFor();
await table('topics').getByRole('link', { name: 'demo/orders' }).click();
const newest = table('tail').locator('tbody tr').first();
const before = await newest.locator('td').last().innerText();
await newest.filter({ hasNotText: before }).waitFor();
if (process.argv[2]) await page.screenshot({ path: process.argv[2] });
assert.deepEqual(problems, []);
await browser.close();
