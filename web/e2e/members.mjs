// The page Members, on the host of an issuer: a token is made and withdrawn, and a member and a leaf are removed.

import assert from 'node:assert/strict';
import { open } from './browser.mjs';

const { browser, page, problems } = await open({ path: '/members' });
const row = (table, text) => page.getByRole('region', { name: `Table of ${table}` }).locator('tr', { hasText: text });
const confirm = (name) => page.getByRole('dialog').getByRole('button', { name }).click();

await page.getByRole('button', { name: 'Invite…' }).click();
await page.getByRole('dialog').getByLabel('Type').fill('printer');
await confirm('Invite');
assert.match(await page.getByLabel('Type this on the new host').inputValue(), /^grapevine join gvinvite[a-z2-7]+$/);
if (process.argv[2]) await page.screenshot({ path: process.argv[2] });
await confirm('Done');
await row('tokens', 'printer').getByRole('button').click();
await confirm('Withdraw');
await row('tokens', 'printer').getByText('withdrawn').waitFor();

await row('members', 'home.laptop').getByRole('button').click();
await confirm('Remove');
await row('members', 'home.laptop').getByText('removed').waitFor();
await row('leaves', 'home.sensor').getByText('present').waitFor();
await row('leaves', 'home.sensor').getByRole('button').click();
await confirm('Remove');
await row('leaves', 'home.sensor').getByText('removed').waitFor();
assert.equal(await row('members', 'home.hub').getByRole('button').count(), 0, 'an issuer cannot be removed here');
assert.deepEqual(problems, []);
await browser.close();
