// The console in Chromium. The tests share one testnet and tell one story, so they run in order.
import assert from "node:assert/strict";
import { readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { assertNoOffence, inspect, launch, press, sees, storyOf, turnTo, visit } from "./browser.js";
import { Mock } from "./mock.js";
import { Testnet, eventually } from "./testnet.js";

const markup = "<img src=x onerror=alert(1)>";
const view = "/console/nodes/-/apis/holon.dev/v1/view";
const browser = await launch();
const net = new Testnet();
let page: Page;
let link: string;
let shortLink: string;

before(async () => {
  await net.up(5);
  [link] = await net.follow("--context n1 ui --print --ttl 1h"); // a late step expects it used, not expired
  shortLink = await net.holon("ui --link --ttl 1s");
  page = await visit(browser, link);
});
after(() => Promise.all([browser.close(), net.down()]));

const step = storyOf(() => page);

const fact = (name: string) => page.locator(".fact").filter({ has: page.locator("dt", { hasText: name }) });
const panel = (text: string) => page.locator(".panel", { hasText: text });
const ask = (on: Page, name: string) =>
  on.getByRole("navigation", { name: "Ask another node" }).getByRole("link", { name }).click();
const prints = (line: string, want: RegExp) => eventually(async () => assert.match(await net.holon(line), want));
const editShop = (node: string, data: object) =>
  net.holon(`--context ${node} patch configmap shop --patch`, JSON.stringify({ data }));

async function find(on: Page, query: string) {
  await on.getByRole("button", { name: "Search" }).waitFor();
  await on.keyboard.press("/");
  await on.getByRole("combobox", { name: "Search" }).fill(query);
  await on.keyboard.press("Enter");
}

/** Sends a request with the cookie and key of a page, as a script of that page could. */
async function request(of: Page, method: string, path: string, headers = {}) {
  const [Origin, key] = [new URL(of.url()).origin, await of.evaluate(() => localStorage.getItem("key") ?? "")];
  return of.request.fetch(Origin + path, { method, headers: { Origin, "Holon-Console-Key": key, ...headers } });
}

async function useTerminal(on: Page) {
  await find(on, "pod app=api");
  await press(on, "Terminal");
  await press(on, "Allow changes and continue");
  await sees(on.locator(".xterm-rows"), /[#$]/);
  await on.keyboard.type("echo is-$((6*7))");
  await on.keyboard.press("Enter");
  await sees(on.locator(".xterm-rows"), "is-42");
}

step("an empty cluster says what to type, and pods appear by themselves", async () => {
  await sees(page, "holon apply -f");
  assert.doesNotMatch(page.url(), /link/);
  await inspect(page, "empty");
  await net.holon("apply -f shop.yaml");
  await sees(page, "8 of 8 pods");
  const node = await net.holon("get node n1 -o", "jsonpath={.status.addresses[0].address}");
  await net.holon("address add", node.replace(/\d+\.\d+$/, "200.240"));
  await net.holon("snapshot create nightly --nodes n1,n3 --wait");
  await inspect(page, "calm");
});

step("a split shows who has the majority, what is doubled and what both sides edited", async () => {
  const watch = await net.follow("--context n4 status --watch");
  await net.testnet("partition n1,n2,n3|n4,n5");
  await sees(page, "No majority: 2 of 5");
  await editShop("n1", { banner: "Winter sale" });
  await editShop("n4", { banner: "Closed today" });
  await net.holon("--context n5 label deploy/api tier=backend");
  await sees(page, /As n1 sees it: 3 of 5 members, majority, \d+ (s|min) since the others were heard/);
  await sees(fact("Majority"), "n1, n2, n3");
  await sees(fact("Doubled"), "api #0–1, web #0–4");
  await sees(fact("Edited on both sides"), "data.banner of ConfigMap shop. Plus 1 edit on one side only.");
  await eventually(async () => assert.equal(await page.locator(".tethers path").count(), 7));
  await inspect(page, "islands");
  await page.getByLabel("Ask the other side").uncheck();
  await sees(page.locator(".island.silent"), /last seen \d+ (s|min) ago/);
  await inspect(page, "alone");

  await eventually(() => assert.match(watch.join(), /majority not reachable/));
  await prints("--context n4 status --all-nodes", /n5 +2\/5 .* n1,n2,n3\nn1 +- +no answer/);
  await prints("--context n4 status -o json", /"sinceTime": "2/);
  await prints("--context n4 why --all -o json", /"lastHeard": "2/);
});

step("the same page is one click away on the other side", async () => {
  await find(page, "deployment web");
  await sees(page, "schedules this workload");
  await sees(panel("Events"), "stands in");
  await inspect(page, "workload");
  await ask(page, "n4");
  await sees(page, "As n4 sees it: 2 of 5 members, no majority");
  await sees(fact("Scheduler"), /^n[45]$/);
  await turnTo(page, "Services");
  await sees(page, "its node is out of reach");
  await page.locator('a[href="http://shop.example/"]').waitFor();
  await sees(panel("Floating addresses"), /^n[1-5]$/); // the split leaves the LAN whole, so the holder may be on either side
  await inspect(page, "services");
  await turnTo(page, "Compare");
  await sees(page, /n4 and n1 differ/);
  await sees(page, "Winter sale");
  await inspect(page, "compare");
});

step("after the heal, conflicts are settled by mouse: take, keep, edit", async () => {
  await editShop("n2", { currency: "CHF", theme: "snow" });
  await editShop("n5", { currency: "USD", theme: "night" });
  await net.testnet("heal");
  await sees(page, "n4 and n1 agree");
  await turnTo(page, "Conflicts");
  await sees(page, "3 conflicts to settle");
  await inspect(page, "conflicts");
  const taken = await panel("data.banner").locator(".loser pre").innerText();
  const kept = await panel("data.currency").locator(".winner pre").innerText();
  await press(panel("data.banner"), "Take");
  await press(page, "Allow changes and continue");
  await sees(page, "2 conflicts to settle");
  await press(panel("data.currency"), "Keep");
  await sees(page, "1 conflict to settle");
  await press(page, "Edit");
  await page.getByLabel("New value").fill("spring");
  await press(page, "Save");
  await sees(page, "No conflicts");
  await prints(
    "--context n3 get configmap shop -o jsonpath={.data.banner},{.data.currency},{.data.theme}",
    new RegExp(`^${taken},${kept},spring$`),
  );
  await press(page, "Unlocked");
  await sees(page, "Read-only");
});

step("a log is followed and stays text; terminal, scale, restart and undo work", async () => {
  await turnTo(page, "Overview");
  await sees(page, "8 of 8 pods");
  await find(page, "pod app=api");
  const log = page.getByRole("log");
  await sees(log, markup);
  const first = await log.innerText();
  await eventually(async () => assert.notEqual(await log.innerText(), first));
  await useTerminal(page);
  await inspect(page, "terminal");
  await page.getByLabel("Replicas").fill("1");
  await press(page, "Scale");
  await sees(page, "1 of 1 ready");
  const annotations = "get deploy api -o jsonpath={.spec.template.metadata.annotations}";
  await press(page, "Restart");
  await press(page, "Continue");
  await prints(annotations, /restartedAt/);
  await prints("--context n4 rollout history deploy/api", /\n2 /);
  await press(page, "Roll back");
  await press(page, "Continue");
  await prints(annotations, /^({})?$/);
});

step("timeline, rehearsal, data and search", async () => {
  await turnTo(page, "Timeline");
  for (const kind of ["split", "stand-in", "merge", "rollout", "event"])
    await page.locator(`.lane .is-${kind}`).first().waitFor();
  await inspect(page, "timeline");
  await turnTo(page, "What if");
  await press(page, /^n2/);
  await sees(fact("Would run nowhere"), "db #0");
  await sees(fact("Would be lost for good"), "data-db-0");
  await inspect(page, "rehearsal");
  await turnTo(page, "Storage");
  await sees(page.getByRole("row", { name: /data-db-0 n2 bound/ }), "No backup");
  await sees(panel("On several nodes"), "nightly");
  await inspect(page, "data");
  await page.keyboard.press("/");
  await page.getByRole("option").first().waitFor();
  await page.getByRole("combobox", { name: "Search" }).fill("event started db-0");
  await sees(page.getByRole("option").first(), "started container");
  await inspect(page, "search");
  await page.keyboard.press("Escape");
  await press(page, "Unlocked");
  await sees(page, "Read-only");
});

step("a backup shows with its age, and one that fails is counted on every page", async () => {
  const [dir, password] = [join(net.root, "backups"), join(net.root, "password")];
  writeFileSync(password, "correct horse battery");
  await net.holon(`backup to dir:n3:${dir} --name nas --password-file ${password}`);
  const volume = page.getByRole("row", { name: /data-db-0 n2 bound/ });
  await sees(volume, /ago, at nas/);
  await prints("volume ls", /data-db-0 +n2 +bound .* \d+[sm] ago +pvc-/);
  await turnTo(page, "What if");
  await press(page, /^n2/);
  await sees(panel("Data that would be lost"), /The changes of the last \d+ (s|min)/);
  await press(page, /^n3/);
  await sees(panel("Data that would be lost"), "Everything");
  await sees(page, "The backups at nas would be lost too");
  await inspect(page, "losses");

  rmSync(dir, { recursive: true });
  writeFileSync(dir, "");
  await assert.rejects(net.holon("backup now"));
  await page.getByRole("link", { name: /^Storage ?2$/ }).click();
  await sees(panel("Backups that need attention"), "The cluster's objects");
  await sees(volume, "Failed");
  await inspect(page, "backups");
  await prints("volume ls", /data-db-0 .* ago, failed +pvc-/);
  await net.holon("delete backuptarget nas");
});

step("a stranger, a used or expired link and a forged origin get nothing", async () => {
  const stranger = await visit(browser, link);
  await sees(stranger, "has been used already");
  assert.equal((await request(stranger, "GET", view)).status(), 401);
  await stranger.goto(shortLink);
  await sees(stranger, "has expired");
  assert.equal((await request(stranger, "GET", view)).status(), 401);
  await inspect(stranger, "stranger");
  await stranger.close();
  assert.equal((await request(page, "GET", view)).status(), 200);
  assert.equal((await request(page, "GET", view, { Origin: "http://127.0.0.1:1" })).status(), 403);
  assert.equal((await request(page, "GET", view, { Host: "site.example", Origin: "http://site.example" })).status(), 403);
  assert.equal((await request(page, "DELETE", "/console/nodes/n2/api/v1/namespaces/default/configmaps/shop")).status(), 403);
  assert.match((await request(page, "GET", "/")).headers()["content-security-policy"] ?? "", /script-src 'self';/);
});

step("a node serves the console itself, and so does its socket", async () => {
  const socket = join(net.dir, "n3/holon.sock");
  const other = await visit(browser, await net.holon("ui --link --socket", socket));
  await sees(other, "As n3 sees it");
  await prints("--context n3 get pods -l app=api --no-headers", /^.* 1\/1 +Running.*$/);
  await useTerminal(other);
  await ask(other, "n5");
  await sees(other, "As n5 sees it");
  await other.route("**/nodes/n4/**/view*", (route) => route.abort()); // as if n3 had no route to n4, and the browser had
  await ask(other, "n4");
  await press(other, "Try n4's own console");
  await sees(other, "As n4 sees it");
  await sees(other, "Deployment api");
  await press(other, "Sign out");
  await sees(other, "You are not signed in");
  await net.follow("ui --socket", socket);
  const file = () => join(net.root, readdirSync(net.root).find((name) => name.endsWith(".html")) ?? "");
  await eventually(() => assert.match(readFileSync(file(), "utf8"), /#link=/));
  await other.goto(`file://${file()}`, { waitUntil: "commit" });
  await ask(other, "n2");
  await sees(other, "As n2 sees it");
  await other.close();
});

step("a hub shows its sites, whose words stay text", async () => {
  const tab = page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Sites" });
  assert.equal(await tab.count(), 0);
  const [token = ""] = /holon-site-1\.\S+/.exec(await net.holon("site add shop17")) ?? [];
  await net.holon("site join --interval 5s", token);
  await tab.click();
  await page.getByRole("link", { name: "shop17" }).click();
  await sees(page, "5 of 5 in reach");

  const report = { nodes: 3, nodesInReach: 3, versions: [markup], problems: [{ severity: "critical", summary: markup }] };
  const sites = Array.from({ length: 3000 }, (_, i) => ({ name: `shop${i}`, state: i === 17 ? "silent" : "current", report }));
  await page.route("**/fleet", (route) => route.fulfill({ json: { sites, releases: [] } }));
  await press(page, "Hold");
  await press(page, /continue/i);
  await page.getByRole("button", { name: "Resume" }).waitFor();
  await sees(page, "Problems, before it fell silent");
  await sees(page, markup);
  await tab.click();
  await sees(page, "2,999 current");
  await page.getByRole("searchbox", { name: "Filter" }).fill("silent");
  await sees(page, "Nothing is known of its applications");
  assert.doesNotMatch(await page.getByRole("group", { name: "Sites" }).innerText(), /3\/3/);
  await inspect(page, "sites");
  await turnTo(page, "Overview");
});

step("a session has its user's rights and no more, and no view has the values of Secrets", async () => {
  await net.holon("patch secret shop --patch", '{"stringData":{"password":"second"}}');
  await prints("status --full", /"field": "data.password",\s+"write"/);
  const config = join(net.root, "viewer");
  writeFileSync(config, await net.holon("kubeconfig --user viewer"));
  const viewer = await visit(browser, await net.holon("ui --link --kubeconfig", config));
  await sees(viewer, "Signed in as viewer");
  assert.doesNotMatch(await (await request(viewer, "GET", view)).text(), /"Secret"|"members"|"hub"|nightly/);
  await find(viewer, "deployment web");
  await press(viewer, "Scale");
  await press(viewer, "Allow changes and continue");
  await sees(viewer, 'User "viewer" cannot patch');
  await net.holon("delete rolebinding viewer");
  await sees(viewer, "knows no workload web");
  await viewer.close();
});

step("when the node dies, the page says so and another one can be asked", async () => {
  await ask(page, "n1");
  await sees(page, "As n1 sees it");
  await net.testnet("kill n1");
  await sees(page, "n1 does not answer");
  await ask(page, "n2");
  await turnTo(page, "Overview");
  await sees(page, "n2 cannot reach n1");
});

void test("300 nodes and 5,000 pods are drawn, and markup in a name stays text", async (t) => {
  const mock = new Mock(300, 5000);
  t.after(() => mock.stop());
  const large = await visit(browser, await mock.start());
  await sees(large, "5,000 of 5,000 pods");
  assert.equal(await large.locator(".host .block").count(), 5000);
  mock.send({ pods: { odd: { ...mock.pod(0), name: markup } } });
  mock.cut(60);
  await sees(large, "Majority: 240 of 300");
  if (process.env.SCREENSHOTS)
    await large.screenshot({ path: join(process.env.SCREENSHOTS, "large.png"), animations: "disabled" });
  await large.keyboard.press("/");
  await large.locator("dialog input").fill("onerror");
  await large.keyboard.press("Enter");
  await sees(large, `Log of ${markup}`);
  assert.equal(await large.locator("main img").count(), 0);
  assertNoOffence();
});
