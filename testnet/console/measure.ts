// One round of the row "console" of testnet/bench. Prints its figures as JSON.
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Page } from "playwright-core";
import { launch, sees, visit } from "./browser.js";
import { Mock } from "./mock.js";
import { Testnet } from "./testnet.js";

/** As long as the heartbeat of a stream. */
const idleMillis = 10_000;
const changes = 11;
const browser = await launch();
const net = new Testnet();

const median = (samples: number[]) => samples.toSorted((a, b) => a - b)[samples.length >> 1] ?? NaN;

/** When the frame after the first one with a text in the page's facts begins. */
function painted(page: Page, text: string): Promise<number> {
  return page.evaluate(async (text) => {
    while (!document.querySelector(".facts")?.textContent.includes(text)) await new Promise(requestAnimationFrame);
    await new Promise(requestAnimationFrame);
    return Date.now();
  }, text);
}

async function medianDelay(page: Page, text: (i: number) => string, change: (i: number) => unknown): Promise<number> {
  const delays = [];
  for (let i = 1; i <= changes; i++) {
    const shown = painted(page, text(i));
    await sleep(500);
    const began = Date.now();
    change(i);
    delays.push((await shown) - began);
  }
  return median(delays);
}

async function load(url: string, text: string) {
  const page = await visit(browser, "about:blank");
  await sleep(5000); // Chromium is still busy starting the profile
  await page.goto(url);
  const drawn = (await painted(page, text)) - (await page.evaluate(() => performance.timeOrigin));
  return { page, drawn };
}

/** The per cent of a core that a process takes, as the median of three windows: one may have a garbage collection. */
async function share(pid: number): Promise<number> {
  const used = () =>
    readdirSync(`/proc/${pid}/task`).reduce(
      (sum, task) => sum + parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, "utf8")),
      0,
    );
  const shares = [];
  for (let i = 0; i < 3; i++) {
    const before = used();
    await sleep(idleMillis);
    shares.push((used() - before) / idleMillis / 1e4);
  }
  return median(shares);
}

/** No node fits these pods: all are shown, and none takes a process. */
async function deploy(name: string, replicas: number) {
  const spec = { nodeSelector: { fits: "nowhere" }, containers: [{ name, image: "localhost/none", command: ["true"] }] };
  const deployment = { replicas, selector: { matchLabels: { name } }, template: { metadata: { labels: { name } }, spec } };
  const file = join(net.root, "deployment.json");
  writeFileSync(file, JSON.stringify({ apiVersion: "apps/v1", kind: "Deployment", metadata: { name }, spec: deployment }));
  await net.holon("apply -f", file);
}

function scaleOnN2(replicas: number) {
  const [path, headers] = [
    "/apis/apps/v1/namespaces/default/deployments/probe/scale",
    { "Content-Type": "application/merge-patch+json" },
  ];
  request({ socketPath: join(net.dir, "n2/holon.sock"), method: "PATCH", path, headers }).end(
    JSON.stringify({ spec: { replicas } }),
  );
}

async function onTestnet() {
  await net.up(3);
  await net.holon("apply -f shop.yaml");
  await deploy("probe", 0);
  const { page, drawn } = await load(await net.holon("--context n1 ui --link"), "of 8 pods");
  const change = await medianDelay(page, (i) => `of ${8 + i} pods`, scaleOnN2);
  const { firstPaint, kilobytes } = await page.evaluate(() => ({
    firstPaint: performance.getEntriesByName("first-contentful-paint")[0]?.startTime,
    kilobytes:
      performance.getEntries().reduce((sum, e) => sum + (e instanceof PerformanceResourceTiming ? e.transferSize : 0), 0) / 1000,
  }));
  scaleOnN2(0);
  for (let i = 0; i < 10; i++) await deploy(`crowd${i}`, 500);
  await sees(page, "of 5,008 pods");
  const crowdChange = await medianDelay(page, (i) => `of ${(5008 + i).toLocaleString("en")} pods`, scaleOnN2);
  const pid = Number(/"pid": (\d+)/.exec(await net.testnet("status -o json"))?.[1]);
  const address = page.url();
  await page.goto("about:blank");
  const closed = await share(pid);
  await page.goto(address);
  await painted(page, "pods");
  const open = await share(pid);
  return { kilobytes, firstPaint, drawn, change, crowdChange, closed, cost: open - closed };
}

async function onMock(mock: Mock) {
  const { page, drawn } = await load(await mock.start(), "5,000 of");
  const fail = (i: number) => mock.send({ pods: { [mock.pod(i).name]: { ...mock.pod(i), ready: false } } });
  return { largeDrawn: drawn, largeChange: await medianDelay(page, (i) => `${(5000 - i).toLocaleString("en")} of`, fail) };
}

const mock = new Mock(300, 5000);
try {
  console.log(JSON.stringify({ ...(await onMock(mock)), ...(await onTestnet()) }));
} finally {
  mock.stop();
  await Promise.all([browser.close(), net.down()]);
}
