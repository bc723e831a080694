// Finds anything in a view by parts of its name, kind, labels or state.
import type { Image } from "./data";
import { menuOf, titles } from "./route";
import type { Route } from "./route";
import { entrancesOf } from "./services";
import type { ClusterEvent } from "./timeline";
import { all, keyOf } from "./view";
import type { Named, View } from "./view";
import { nameOf, plural, podState } from "./words";
import { rowsOf } from "./workloads";

export interface Hit {
  kind: string;
  name: string;
  detail: string;
  route: Route;
  words: string;
}

const hitsMax = 30;

function hit(kind: string, name: string, detail: string, route: Route, labels?: Named["labels"]): Hit {
  const words = [kind, name, detail, ...Object.entries(labels ?? {}).map((label) => label.join("="))].join(" ").toLowerCase();
  return { kind, name, detail, route, words };
}

export function indexOf(view: View): Hit[] {
  return [
    ...menuOf(view).map(([page, title]) => hit("Page", title, "", { page })),
    hit("Page", titles.setup, "targets, receivers", { page: "setup" }),
    ...all(rowsOf(view)).map(({ ref, state }) => hit(ref.kind, nameOf(ref), state, { page: "workloads", of: keyOf(ref) })),
    ...all(view.members).map((m) => hit("Node", m.name, m.state, { page: "nodes", of: m.name })),
    ...[...view.services].flatMap(([of, s]) => [
      hit("Service", nameOf(s), s.spec.clusterIP ?? "", { page: "services", of }, s.labels),
      ...entrancesOf(view, s).map(({ text }) => hit("Ingress", text, nameOf(s), { page: "services", of })),
    ]),
    ...all(view.conflicts).map((c) => hit("Conflict", nameOf(c), c.field, { page: "conflicts" })),
    ...[...view.claims].map(([of, c]) => hit("Volume", nameOf(c), "", { page: "storage", of }, c.labels)),
    ...all(view.snapshots).map((s) => hit("Snapshot", s.name, "", { page: "storage" }, s.labels)),
    ...all(view.pods).map((p) =>
      hit(
        "Pod",
        nameOf(p),
        `${podState(p)} on ${p.node ?? "no node"}`,
        { page: "workloads", of: p.workload, pod: p.name },
        p.labels,
      ),
    ),
    ...all(
      new Map(
        all(view.edits).map((e) => [keyOf(e), hit("Edit", nameOf(e), `${e.kind} ${e.field ?? e.action}`, { page: "timeline" })]),
      ),
    ),
  ];
}

/** Images and Events are on the pages too, but not in a view. */
export function indexOfAsked(images: Image[], events: ClusterEvent[]): Hit[] {
  return [
    ...images.flatMap(({ id, names, nodes }) =>
      (names ?? [id]).map((name) => hit("Image", name, `on ${plural(nodes.length, "node")}`, { page: "storage" })),
    ),
    ...events
      .map((e) => hit("Event", e.reason ?? "", `${e.involvedObject.name}: ${e.message ?? ""}`, { page: "timeline" }))
      .reverse(),
  ];
}

export function search(index: Hit[], query: string): Hit[] {
  const terms = query.toLowerCase().split(/\s+/);
  const exact = ({ name }: Hit) => Number(terms.includes(name.toLowerCase()));
  return index
    .filter(({ words }) => terms.every((term) => words.includes(term)))
    .sort((a, b) => exact(b) - exact(a))
    .slice(0, hitsMax);
}
