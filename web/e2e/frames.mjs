// Measures how soon a view is there and how smooth it is: node e2e/frames.mjs [SECONDS] [PATH] [drag|scroll]
// Prints the first paint, frames a second, the slowest frames, and the page's own work in a second (tasks and scripts, by
// the browser's counters). The processor does the drawing. With `drag` or `scroll`, the view is moved all the time.

import { BASE, TOKEN, launch, newPage } from './browser.mjs';

const seconds = Number(process.argv[2] ?? 10);
const browser = await launch();
const { page } = await newPage(browser);
await page.addInitScript(() => {
  const look = () => {
    if (!document.querySelector('.tile, .node-card, canvas[data-frames], tbody a')) requestAnimationFrame(look);
    else requestAnimationFrame(() => (window.nodesPainted = performance.now()));
  };
  look();
});
await page.goto(`${BASE}/healthz`); // The browser's own start is not the page's.
await page.waitForTimeout(3000);
await page.goto(`${BASE}${process.argv[3] ?? '/topology'}#token=${TOKEN}`);
await page.locator('.topology, .grid').first().waitFor();
await page.waitForTimeout(3000);
const [paint, nodes] = await page.evaluate(() => [
  performance.getEntriesByName('first-contentful-paint')[0]?.startTime,
  window.nodesPainted,
]);
console.log(`first paint: ${Math.round(paint)} ms, with the nodes ${Math.round(nodes)} ms`);
const cdp = await page.context().newCDPSession(page);
await cdp.send('Performance.enable');
const whole = await browser.newBrowserCDPSession();
const processes = async () => {
  const { processInfo } = await whole.send('SystemInfo.getProcessInfo');
  const sum = (type) =>
    processInfo.filter((each) => each.type === type).reduce((total, { cpuTime }) => total + cpuTime, 0);
  return { gpu: sum('GPU'), renderer: sum('renderer'), browser: sum('browser') };
};
const figures = async () =>
  Object.fromEntries((await cdp.send('Performance.getMetrics')).metrics.map((each) => [each.name, each.value]));
const before = await figures();
const spentBefore = await processes();
let moving = process.argv[4];
const moved = (async () => {
  if (moving) await page.mouse.move(500, 400);
  if (moving === 'drag') await page.mouse.down();
  for (let i = 0; moving; i += 1) {
    if (moving === 'drag') await page.mouse.move(500 + 100 * Math.sin(i / 20), 400 + 100 * Math.cos(i / 20));
    else await page.mouse.wheel(0, i % 100 < 50 ? 20 : -20);
  }
})();
const gaps = await page.evaluate(
  (ms) =>
    new Promise((resolve) => {
      const out = [];
      const drawn = () => Number(document.querySelector('.graph canvas')?.dataset.frames ?? 0);
      const from = drawn();
      let last = performance.now();
      const began = last;
      const turn = (now) => {
        out.push(now - last);
        last = now;
        if (now - began < ms) requestAnimationFrame(turn);
        else resolve({ gaps: out, drawn: drawn() - from, heap: performance.memory?.usedJSHeapSize ?? 0 });
      };
      requestAnimationFrame(turn);
    }),
  seconds * 1000,
);
const after = await figures();
const spentAfter = await processes();
moving = undefined;
await moved;
const sorted = [...gaps.gaps].sort((a, b) => a - b);
const at = (part) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))].toFixed(1);
const spent = (name) => (((after[name] - before[name]) * 1000) / seconds).toFixed(0);
console.log(
  `frames: ${(gaps.gaps.length / seconds).toFixed(1)}/s, drawn ${(gaps.drawn / seconds).toFixed(1)}/s; gaps ms p50 ${at(0.5)} p95 ${at(0.95)} p99 ${at(0.99)} max ${at(1)}`,
);
console.log(
  `work of the page: ${spent('TaskDuration')} ms/s, of it scripts ${spent('ScriptDuration')}, layout ${spent('LayoutDuration')}, styles ${spent('RecalcStyleDuration')}; heap ${(gaps.heap / 1e6).toFixed(1)} MB`,
);
const cpu = (type) => (((spentAfter[type] - spentBefore[type]) * 1000) / seconds).toFixed(0);
console.log(`processor: GPU process ${cpu('gpu')} ms/s, renderer ${cpu('renderer')}, browser ${cpu('browser')}`);
await browser.close();
