// Nodes of `grapevine lab nat`, of which some are in a home whose router lets no UDP out. `run.mjs --fabric=relayed` does
// these parts and no others.

import { checkLooks } from './axe.mjs';
import { api, heading, until } from './check.mjs';

const RELAYED_MS = 60_000;

export async function a_relayed_link_is_seen_and_says_why({ page, open }) {
  await open('/topology');
  await page.locator('.wire[data-look=relayed]').first().waitFor({ state: 'attached', timeout: RELAYED_MS });
  await page
    .locator('.overall')
    .getByRole('link', { name: /links? relayed/ })
    .click();
  await heading(page, /Paths/);
  await page.locator('tbody button').first().click();
  const panel = page.getByRole('complementary', { name: 'Selected link' });
  await panel
    .getByText(/^relay http/)
    .first()
    .waitFor();
  await panel.getByRole('heading', { name: 'Why it is not direct' }).waitFor({ timeout: RELAYED_MS });
}

export async function pages_with_relays_are_accessible_and_fit(tools) {
  const link = await until(
    'a link is relayed',
    async () => (await api('/api/world')).links.find((each) => each.relay),
    RELAYED_MS,
  );
  await checkLooks(tools, { cards: `/topology?link=${link.a}-${link.b}`, paths: '/paths', nodes: '/nodes' });
}
