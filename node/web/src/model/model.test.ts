import assert from "node:assert/strict";
import { test } from "node:test";
import { deadPlaces, placeOf, projectSecret, worstOf } from "./apps";
import type { Answer, App } from "./apps";
import { compare, contrast } from "./compare";
import { backupFlaw, byRisk, holdings } from "./data";
import { divergences } from "./edits";
import { locate } from "./field";
import { brokenLinks, chooseWitnesses, doubledOn, islandsOf, namesOf } from "./islands";
import { merge, parseLine, splitAt } from "./log";
import { waysOfPods } from "./ports";
import { routeOf, storiesOf } from "./problems";
import { formatRoute, menuOf, parseRoute } from "./route";
import { indexOf, indexOfAsked, search } from "./search";
import { entrancesOf, leftOut } from "./services";
import { backupTime, commitsOf, countStates, matching, nodesOf, noteOf, shareOf, toneOf, worstSites } from "./sites";
import type { Report, Site } from "./sites";
import { happenings, lanesOf } from "./timeline";
import { runsOf } from "./use";
import { applyFrame, keyOf, localTime } from "./view";
import type { Edit, Frame, Member, Pod, View } from "./view";
import { ranges } from "./words";
import { listed, settingsOf } from "./workloads";
import { diff, toYAML } from "./yaml";

const at = (seconds: number) => new Date(seconds * 1000).toISOString();
const web = { kind: "Deployment", resource: "deployments.apps", namespace: "default", name: "web" };
const nodes = ["n1", "n2", "n10"];
const numbered = <T>(items: T[]) => Object.fromEntries(items.entries());
const changed = (view: View, sections: Frame["sections"]) =>
  applyFrame(view, { answeredBy: view.node, time: at(0), sections }, 0);

function pod(slot: number, node: string, lost = false): Pod {
  const state = { phase: "Running", ready: !lost, reason: lost ? "NodeUnreachable" : undefined, restarts: 0 };
  const spec = { cpuMillis: 0, memoryBytes: 0, containers: [], labels: { app: "web" } };
  return { namespace: "default", name: `web-${slot}-${node}`, workload: keyOf(web), slot, node, ...state, ...spec };
}

/** Each node is home to one slot, and the view's own node stands in for those that it lost at second 100. */
function viewOf(node: string, ...lost: string[]): View {
  const slots = nodes.map((home, index) => ({ index, home, standIn: lost.includes(home) ? node : undefined }));
  const member = (name: string): Member => ({
    name,
    cpuMillis: 0,
    memoryBytes: 0,
    ...(lost.includes(name) ? { state: "unreachable", lastHeard: at(100) } : { state: "alive" }),
  });
  const sections = {
    status: {
      cluster: { cluster: "c", majorityView: lost.length < 2, counted: 3, reached: 3 - lost.length, records: 0, sentences: [] },
    },
    members: Object.fromEntries(nodes.map((name) => [name, member(name)])),
    workloads: { [keyOf(web)]: { ...web, scheduler: "n1", standbys: [], slots } },
    pods: numbered(slots.flatMap((s) => [pod(s.index, s.home, !!s.standIn), ...(s.standIn ? [pod(s.index, node)] : [])])),
  };
  return applyFrame(undefined, { answeredBy: node, time: at(105), sections }, 5000);
}

function edit(node: string, seconds: number, field: string, value?: string): Edit {
  return { ...web, action: field ? "changed" : "deleted", field, value, node, write: `${node}:${seconds}`, seen: at(seconds) };
}

const [large, small] = [viewOf("n1", "n10"), viewOf("n10", "n1", "n2")];

void test("a frame replaces only what it names, and times follow the browser's clock", () => {
  const next = changed(large, { pods: { 0: null } });
  assert.deepEqual([large.pods.size, next.pods.size], [4, 3]);
  assert.equal(next.members, large.members);
  assert.equal(localTime(next, at(100)), 0);
});

void test("without a witness the other side is silent, and its pods only perhaps doubled", () => {
  const islands = islandsOf(large, []);
  assert.deepEqual(islands.map(namesOf), [["n1", "n2"], ["n10"]]);
  assert.deepEqual(
    islands.flatMap((i) => i.hosts.flatMap((h) => h.blocks.map((b) => b.role))),
    ["home", "stand-in", "home", "unheard"],
  );
  assert.deepEqual(doubledOn(islands), { surely: [], perhaps: [{ workload: keyOf(web), slots: [2] }] });
});

void test("a witness speaks for its island", () => {
  const islands = islandsOf(small, [large]);
  assert.deepEqual(
    islands.map((i) => i.majority),
    [false, true],
  );
  assert.deepEqual(doubledOn(islands), { surely: [{ workload: keyOf(web), slots: [0, 1, 2] }], perhaps: [] });
});

void test("a node that both sides reach is drawn once, and can tell of the broken link", () => {
  assert.deepEqual(islandsOf(large, [viewOf("n10", "n1")]).map(namesOf), [["n1", "n2"], ["n10"]]);
  const answers = [{ node: "n1", unreachable: ["n10"] }];
  assert.deepEqual(brokenLinks(viewOf("n2"), answers), answers);
  assert.deepEqual(brokenLinks(large, answers), []);
});

void test("one witness is asked for each island, and the next only if that one fails", () => {
  assert.deepEqual(
    chooseWitnesses(viewOf("n1"), () => undefined),
    [],
  );
  assert.deepEqual(
    chooseWitnesses(small, () => undefined),
    ["n1"],
  );
  assert.deepEqual(
    chooseWitnesses(small, () => large),
    ["n1"],
  );
  assert.deepEqual(
    chooseWitnesses(small, () => "failed"),
    ["n1", "n2"],
  );
});

void test("edits that one side lacks are told with what the heal makes of them", () => {
  const outcomes = (ours: Edit[], theirs: Edit[]) =>
    divergences([changed(large, { edits: numbered(ours) }), changed(small, { edits: numbered(theirs) })]).map(
      (row) => row.outcome,
    );
  const [shared, ours] = [edit("n1", 99, "a", "0"), edit("n1", 101, "a", "1")];
  assert.deepEqual(outcomes([edit("n1", 1, "old", "0"), shared], [shared]), []);
  assert.deepEqual(outcomes([ours], [edit("n10", 102, "a", "2")]), ["conflict"]);
  assert.deepEqual(outcomes([ours, edit("n2", 103, "a", "2")], [edit("n10", 102, "a", "2")]), ["merges"]);
  assert.deepEqual(outcomes([ours], [edit("n10", 102, "b", "2")]), ["merges", "merges"]);
  assert.deepEqual(outcomes([edit("n1", 101, "secret")], [edit("n10", 102, "secret")]), ["unsure"]);
  assert.deepEqual(outcomes([ours], [edit("n10", 102, "")]), ["deleted", "deleted"]);
});

void test("edits count neither between nodes in reach of each other, nor from an earlier split", () => {
  const edited = changed(large, { edits: numbered([edit("n1", 90, "a", "1")]) });
  assert.equal(divergences([edited, small]).length, 1);
  assert.deepEqual(divergences([edited, viewOf("n2", "n10")]), []);
  assert.deepEqual(
    divergences([changed(edited, { spans: numbered([{ node: "n10", from: at(80), until: at(95) }]) }), small]),
    [],
  );
});

void test("a comparison has only what differs", () => {
  assert.deepEqual(contrast("runs on n1 now", "runs on n2 and n3 now"), ["runs on ", "n1", " now"]);
  assert.deepEqual(compare(viewOf("n1"), viewOf("n2")), []);
  const [members, pods] = compare(large, viewOf("n2"));
  assert.deepEqual(members?.differences, [{ subject: "n10", left: "unreachable", right: "alive" }]);
  assert.deepEqual(
    pods?.differences.map((d) => d.right),
    [undefined, "Ready on n10"],
  );
});

void test("the timeline ends a split with a merge, stacks stand-ins and knows a rollout", () => {
  const standIn = { node: "n1", workload: web, from: at(11) };
  const spans = numbered([
    { node: "n2", from: at(1), until: at(2) },
    { node: "n10", from: at(10), until: at(20) },
    standIn,
    standIn,
  ]);
  const view = changed(large, { spans, edits: numbered([edit("n2", 30, "spec.template.spec.x", "1")]) });
  const lanes = lanesOf(view, happenings(view, [], 15_000), 1000);
  assert.deepEqual(
    lanes.map((lane) => lane.items.map((i) => `${i.kind} ${i.row}`).join()),
    ["stand-in 0,stand-in 1", "rollout 0", "split 0,merge 0"],
  );
});

void test("a Service says why it leaves a pod out, and links only to plain hosts", () => {
  const service = { ...web, spec: { selector: { app: "web" } } };
  const endpoints = ["web-0-n1", "web-1-n2", "web-2-n1"].map((name) => ({ addresses: [], targetRef: { name } }));
  const http = { paths: [{ backend: { service: web } }] };
  const view = changed(large, {
    endpointSlices: numbered([{ ...web, labels: { "kubernetes.io/service-name": "web" }, endpoints }]),
    ingresses: numbered([
      {
        ...web,
        spec: { tls: [{ hosts: ["*.example"] }], rules: ["a.example", "*.example", "a@b"].map((host) => ({ host, http })) },
      },
    ]),
  });
  assert.deepEqual(
    leftOut(view, service).map(({ why }) => why),
    ["its node is out of reach"],
  );
  assert.deepEqual(
    entrancesOf(view, service).map(({ url }) => url),
    ["https://a.example/", undefined, undefined],
  );
});

void test("data with the fewest copies comes first", () => {
  const found = holdings(large, [{ id: "i", names: null, size: 1, nodes: ["n1"] }]);
  assert.deepEqual(
    found.map((h) => `${h.kind} ${h.nodes.length}`),
    ["Image 1", "State 2"],
  );
});

void test("volumes whose backups need attention come first, and say what is wrong", () => {
  const lastGood = { target: "nas", time: at(0) };
  const backups = {
    a: undefined,
    b: { phase: "Current", lastGood },
    c: { phase: "Current", lastGood: { ...lastGood, sameNode: true } },
    d: { phase: "Pending" },
    e: { phase: "None", lastGood },
    f: { phase: "None" },
    g: { phase: "Overdue", lastGood },
    h: { phase: "Damaged", lastGood },
  };
  const volumes = Object.entries(backups).map(([volume, backup]) => ({ node: "n1", volume, state: "bound", bytes: 0, backup }));
  assert.deepEqual(
    byRisk(volumes).map((v) => `${v.volume}: ${(v.backup && backupFlaw(v.backup)?.text) ?? ""}`),
    ["f: No backup", "g: Overdue", "h: Damaged", "c: On the same node", "d: No backup yet", "e: Suspended", "b: ", "a: "],
  );
});

void test("a field is found by its name, or not at all", () => {
  const object = {
    labels: { "a.io/b": "x" },
    ports: [
      { port: 53, protocol: "TCP" },
      { port: 53, protocol: "UDP" },
    ],
  };
  assert.deepEqual(locate(object, "labels[a.io/b]"), { parent: object.labels, key: "a.io/b" });
  assert.equal(locate(object, "ports[port=53,protocol=UDP].name")?.parent, object.ports[1]);
  for (const field of ["ports[port=53]", "spec.replicas", "__proto__.x", "constructor.prototype"])
    assert.equal(locate(object, field), undefined);
});

void test("search, routes and ranges", () => {
  assert.deepEqual(
    search(indexOf(large), "APP=web n10").map((hit) => hit.name),
    ["web-2-n10"],
  );
  assert.equal(search(indexOf(large), "n1")[0]?.kind, "Node");
  const image = { id: "1", names: ["shop:2"], size: 1, nodes: ["n1"] };
  assert.equal(search(indexOfAsked([image], []), "image shop")[0]?.route.page, "storage");
  const route = { page: "workloads", as: "n2", of: keyOf(web), pod: "a&b?" } as const;
  assert.deepEqual(parseRoute(formatRoute(route)), route);
  assert.equal(parseRoute("#constructor").page, "overview");
  assert.deepEqual(
    ["#islands", "#why?of=a/b/c", "#data", "#rehearsal?of=n1"].map((old) => formatRoute(parseRoute(old))),
    ["#overview", "#workloads?of=a/b/c", "#storage", "#whatif?of=n1"],
  );
  assert.equal(ranges([10, 0, 2, 1]), "#0–2, #10");
});

void test("Jobs and CronJobs stand as their status says, not as their slots do", () => {
  const named = (name: string) => ({ namespace: "default", name });
  const job = (name: string, state: string, ended: number, cronJob?: string) => ({
    ...named(name),
    state,
    cronJob,
    succeeded: 0,
    failed: 0,
    created: at(ended - 1),
    ended: at(ended),
  });
  const cron = (name: string, lastSucceeded?: string) => ({
    ...named(name),
    schedule: "@daily",
    lastScheduled: at(9),
    lastSucceeded,
  });
  const byKey = <T extends { name: string }>(...items: T[]) => Object.fromEntries(items.map((i) => [`default/${i.name}`, i]));
  const view = changed(viewOf("n1"), {
    workloads: { j: { kind: "Job", resource: "jobs.batch", ...named("once"), scheduler: "n1", standbys: [], slots: [] } },
    jobs: byKey(
      job("once", "Failed", 5),
      job("a1", "Complete", 5, "a"),
      job("a2", "Failed", 10, "a"),
      job("b1", "Failed", 5, "b"),
    ),
    cronJobs: byKey(cron("a", at(5)), cron("b", at(10)), cron("c")),
  });
  assert.deepEqual(
    listed(view).map(({ ref, tone, state }) => `${ref.name} ${tone ?? ""} ${state}`),
    [
      "a bad Last run failed",
      "once bad Failed",
      "c warn Last run did not succeed",
      "b good Last run succeeded",
      "web good 3 of 3 ready",
    ],
  );
  const spec = {
    containers: [{ envFrom: [{ secretRef: { name: "s" } }] }],
    volumes: [{ secret: { secretName: "s" } }, { configMap: { name: "c" } }],
  };
  assert.deepEqual(settingsOf(spec, "x").map(keyOf), ["secrets/x/s", "configmaps/x/c"]);
});

void test("every kind of published port has a link, unless a browser cannot open it", () => {
  const hostPorts = [
    { port: 8443, target: 443, protocol: "TCP" },
    { port: 53, target: 53, protocol: "UDP" },
  ];
  const published = { ...pod(0, "n1"), hostIP: "10.0.0.1", hostPorts };
  const status = { loadBalancer: { ingress: [{ ip: "fd00::1" }, { hostname: "a/b" }] } };
  const view = changed(viewOf("n1"), {
    services: { s: { ...web, spec: { selector: { app: "web" }, ports: [{ port: 80, nodePort: 30080 }] }, status } },
    ingresses: {
      i: { ...web, spec: { defaultBackend: { service: web } }, status: { loadBalancer: { ingress: [{ ip: "10.0.0.9" }] } } },
    },
  });
  assert.deepEqual(
    waysOfPods(view, [published]).map(({ text, url }) => url ?? text),
    ["http://10.0.0.9/", "http://[fd00::1]:80/", "a/b:80", "http://10.0.0.1:30080/", "https://10.0.0.1:8443/", "10.0.0.1:53/UDP"],
  );
});

void test("problems are grouped by their causes, the worst first", () => {
  const problem = (id: string, severity: "critical" | "warning", causedBy?: string) => ({
    id,
    severity,
    causedBy,
    reason: "",
    summary: "",
  });
  const stories = storiesOf([problem("a", "warning", "hidden"), problem("b", "warning", "c"), problem("c", "critical")]);
  assert.deepEqual(
    stories.map((s) => [s.problem, ...s.effects].map(({ id }) => id).join()),
    ["c,b", "a"],
  );
});

void test("logs are merged by time, and graphs leave gaps open", () => {
  const lines = merge(
    [parseLine("a", "2026-01-01T12:00:00.5Z two")],
    [parseLine("b", "2026-01-01T13:00:00.25+01:00 \x1b[1mone")],
  );
  assert.deepEqual(
    lines.map(({ text }) => text),
    ["one", "two"],
  );
  assert.deepEqual(splitAt("a.B(axb(", ".b("), ["a", ".B(", "axb("]);
  const points = [0, 10, 20, 100].map((time) => ({ time: at(time), seconds: 10, cpuMillis: time, memoryBytes: 0 }));
  assert.deepEqual(
    runsOf(points, "cpuMillis", 5000).map((run) => run.map(({ value }) => value)),
    [[10, 20], [100]],
  );
});

void test("YAML keeps text as text, and a diff shows what differs", () => {
  const list = [{ name: "a", run: "x\n\n  y\n" }, ["no", "1.10", "64Mi", "a: b", " x\n", "\u2028"]];
  assert.equal(
    toYAML({ list, empty: {}, kind: "K" }),
    'kind: K\nempty: {}\nlist:\n- name: a\n  run: |\n    x\n\n      y\n- - "no"\n  - "1.10"\n  - 64Mi\n  - "a: b"\n  - " x\\n"\n  - "\\u2028"\n',
  );
  const shown = (a: string, b: string) =>
    diff(a.replace(/./g, "$&\n"), b.replace(/./g, "$&\n")).map(({ sign, text }) => sign + text);
  assert.deepEqual(shown("abcdefgh", "abcdeXg"), ["…", " c", " d", " e", "-f", "+X", " g", "-h"]);
  assert.deepEqual(shown("a", "aa"), [" a", "+a"]);
});

void test("no verdict but a yes looks good, and a dead link is known under any scheme", () => {
  const app = (name: string, answers: Answer, survives: Answer, backedUp: Answer): App => ({
    namespace: name,
    name,
    kind: "compose",
    workloads: [],
    answers: { answer: answers },
    survives: { answer: survives },
    backedUp: { answer: backedUp },
  });
  const fine = app("fine", "yes", "yes", "-");
  assert.equal(worstOf([fine]), undefined);
  assert.equal(worstOf([fine, app("a", "yes", "yes", "no")]), "a is not backed up");
  assert.equal(worstOf([app("a", "yes", "no", "no"), app("b", "no", "yes", "yes")]), "b does not answer");
  assert.equal(worstOf([app("a", "no", "no", "no"), app("b", "no", "yes", "yes")]), "2 applications do not answer");
  assert.equal(worstOf([fine, app("a", "yes", "later" as Answer, "yes")]), "Not all is known of a");
  const links = ["tcp://10.0.0.1:81", "https://shop.local/"].map((url) => ({ url, answers: "no" as const }));
  const dead = deadPlaces([{ ...fine, links: [...links, { url: "http://10.0.0.1/", answers: "yes" }] }]);
  assert.deepEqual(
    ["http://10.0.0.1:81/", "https://shop.local:443/a", "http://shop.local/", "http://10.0.0.1:80/"].map((url) =>
      dead.has(placeOf(url)),
    ),
    [true, true, false, false],
  );
  assert.equal(projectSecret(app("9_Lives", "yes", "yes", "yes")), "holon-project-x9-lives");
});

void test("a notification's link names its problem, also when it is cut short", () => {
  const { page, problem } = parseRoute("#problems/PodsCrashing/deployments.apps/shop/web%3F%20x");
  assert.deepEqual([page, problem], ["overview", "PodsCrashing/deployments.apps/shop/web? x"]);
  assert.equal(parseRoute(formatRoute({ page, problem, as: "n2" })).problem, problem);
  assert.equal(parseRoute("#problems/a%3").problem, "a%3");
});

function site(name: string, state: string, report?: Partial<Report>, labels?: Site["labels"]): Site {
  return { name, state, labels, report: report && { nodes: 3, nodesInReach: 3, ...report } };
}
const answering = (...all: string[]) => ({
  apps: all.map((answers) => ({ name: "till", answers, survives: "yes", backedUp: "-" })),
});
const saying = (severity: string) => ({ problems: [{ severity, summary: "the disk is full" }] });
const namesIn = (sites: Site[]) => sites.map(({ name }) => name).join(" ");

void test("the worst sites come first, also if they are current", () => {
  const sites = [
    site("s10", "current", saying("notice")),
    site("s2", "current", {}),
    site("new", "new"),
    site("updating", "updating", {}),
    site("short", "current", { nodesInReach: 2 }),
    { ...site("copied", "current", {}), rival: "c2" },
    site("warns", "current", saying("warning")),
    site("silent", "silent", { ...saying("critical"), ...answering("no") }),
    site("down", "current", answering("yes", "no")),
    site("critical", "current", saying("critical")),
    site("failed", "failed", {}),
  ];
  assert.equal(namesIn(worstSites(sites)), "failed critical down silent copied short warns updating new s2 s10");
  assert.equal(countStates(sites).join(" "), "failed,1 silent,1 updating,1 new,1 current,7");
});

void test("a silent site has its last commit, and no verdicts", () => {
  const sources = [{ name: "till", state: "current", commit: "0123456789abcdef" }];
  const told = (state: string) => {
    const s = site("shop", state, { ...saying("critical"), ...answering("yes", "no", "-"), sources });
    return [commitsOf(s).join(), nodesOf(s)?.text, shareOf(s, "answers")?.text, shareOf(s, "backedUp")?.text, noteOf(s)];
  };
  assert.deepEqual(told("current"), ["0123456789ab", "3/3", "1/2", undefined, "the disk is full"]);
  assert.deepEqual(told("silent"), ["0123456789ab", undefined, undefined, undefined, undefined]);
});

void test("a report's strange words are no yes, no colour and no time", () => {
  assert.deepEqual(shareOf(site("shop", "current", answering("yes", "later")), "answers"), { text: "1/2", tone: "warn" });
  assert.equal(toneOf("constructor"), undefined);
  const backup = (lastBackup?: string) => backupTime({ nodes: 1, nodesInReach: 1, lastBackup });
  assert.deepEqual([at(5), "2026-01-01T1:00:00,5Z", undefined].map(backup), [5000, undefined, undefined]);
});

void test("sites are found by name, label and state", () => {
  const sites = [
    site("shop1", "failed", {}, { floor: "1", region: "North" }),
    site("shop10", "silent", {}, { floor: "10", region: "North" }),
    site("depot", "current", saying("warning")),
  ];
  for (const [query, want] of Object.entries({
    "": "shop1 shop10 depot",
    shop1: "shop1 shop10",
    "floor=1": "shop1",
    "region=no": "shop1 shop10",
    " NORTH silent ": "shop10",
    disk: "",
  }))
    assert.equal(namesIn(matching(sites, query)), want, query);
});

void test("only a hub has the page of sites, and its problems lead there", () => {
  const plain = viewOf("n1");
  const hub = changed(plain, { hub: { cluster: { sites: 1, releases: 1 } } });
  const offered = (view: View) => [menuOf(view).some(([page]) => page === "sites"), search(indexOf(view), "sites").length];
  assert.deepEqual([...offered(plain), ...offered(hub)], [false, 0, true, 1]);
  const link = (view: View, kind: string, name: string) => {
    const object = { kind, resource: `${kind.toLowerCase()}s.holon.dev`, name };
    return formatRoute(routeOf(view, { id: "", severity: "warning", reason: "", summary: "", object }) ?? { page: "overview" });
  };
  assert.deepEqual(
    [link(hub, "Site", "shop"), link(hub, "Site", ""), link(hub, "Release", "till"), link(plain, "Release", "till")],
    ["#sites?of=shop", "#sites", "#sites", "#yaml?of=releases.holon.dev//till"],
  );
});
