// Replicated volumes in the console. A mock tells their states, so the test needs neither FUSE nor loop devices.
import assert from "node:assert/strict";
import { test } from "node:test";
import { assertNoOffence, inspect, launch, press, sees, visit } from "./browser.js";
import { Mock } from "./mock.js";

void test("a replicated volume shows its copies, and a promotion first says what it would lose", async (t) => {
  const [mock, browser] = [new Mock(3, 50), await launch()];
  t.after(() => browser.close().finally(() => mock.stop()));
  const page = await visit(browser, `${await mock.start()}#storage`);
  const asked: unknown[] = [];
  await page.route("**/session", (route) => route.fulfill({ json: { user: "admin", writable: true } }));
  await page.route(/\/(volumes|images|volumesnapshots)$/, (route) => route.fulfill({ json: { items: [] } }));
  await page.route("**/volumes/promotions/shop/db", (route) => {
    asked.push(route.request().postDataJSON());
    return route.fulfill({ json: { node: "n2", from: "n3", why: "n2 cannot know", written: new Date() } });
  });
  await page.reload();
  await sees(page, "As n1 sees it");
  const volume = (claim: string, health: string, why: string, ...copies: object[]) => ({
    [`shop/${claim}`]: {
      namespace: "shop",
      claim,
      health,
      why,
      copies,
      sizeBytes: 2 ** 30,
      mode: "sync",
      failover: "safe",
      copiesWanted: 2,
      copiesInStep: 1,
    },
  });
  const primary = { node: "n1", state: "Primary" };
  mock.send({
    claims: { "shop/db": { namespace: "shop", name: "db" } },
    replicated: {
      ...volume("cache", "Healthy", "", primary, { node: "n2", state: "Following", lagBytes: 3 << 20 }),
      ...volume("files", "Degraded", "the copy on n2 is catching up", primary, {
        node: "n2",
        state: "Inconsistent",
        percent: 40,
      }),
      ...volume(
        "db",
        "NeedsPromotion",
        "its primary n3 is out of reach",
        { node: "n3", state: "Away" },
        { node: "n2", state: "Behind", written: new Date() },
      ),
    },
  });
  await sees(page, "3 MiB behind");
  await sees(page, "40% caught up");
  await inspect(page, "replicated");
  await page.getByRole("group", { name: "Replicated volumes" }).getByRole("link").first().click(); // the worst
  await sees(page, "Volume shop/db");
  await inspect(page, "copies");
  await press(page, "Promote");
  await sees(page, /n2 cannot know\. The volume loses whatever was written after .* That stays in the image on n3/);
  assert.deepEqual(asked, [{ node: "n2", dryRun: true }]);
  await inspect(page, "promotion");
  await Promise.all([page.waitForResponse("**/volumes/promotions/shop/db"), press(page, "Continue")]);
  assert.deepEqual(asked.slice(1), [{ node: "n2", force: true }]);
  assertNoOffence();
});
