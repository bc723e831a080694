// The list of problems, as `holon status` groups it.
import type { Route } from "./route";
import { all, groupBy, hubOf, keyOf, naturally } from "./view";
import type { Problem, View } from "./view";

export interface Story {
  problem: Problem;
  effects: Problem[];
}

const severities = ["critical", "warning", "notice"];

/** The worst first. A problem whose cause is not in the list stands alone. */
export function storiesOf(problems: Problem[]): Story[] {
  const sorted = problems.toSorted(
    (a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity) || naturally(a.id, b.id),
  );
  const roots = new Set(problems.filter((p) => !p.causedBy).map((p) => p.id));
  const effects = groupBy(sorted, (p) => p.causedBy ?? "");
  return sorted
    .filter((p) => !roots.has(p.causedBy ?? ""))
    .map((problem) => ({ problem, effects: effects.get(problem.id) ?? [] }));
}

export const urgentCount = (view: View) => storiesOf(all(view.problems)).filter((s) => s.problem.severity !== "notice").length;

/** The page on which to look into a problem. */
export function routeOf(view: View, { object, reason }: Problem): Route | undefined {
  if (reason.includes("Conflict")) return { page: "conflicts" };
  if (!object) return undefined;
  const [key, named] = [keyOf(object), `${object.namespace ?? ""}/${object.name}`];
  if (view.workloads.has(key) || object.kind === "Job" || object.kind === "CronJob") return { page: "workloads", of: key };
  const routes: Record<string, Route> = {
    Node: { page: "nodes", of: object.name },
    Service: { page: "services", of: named },
    AddressPool: { page: "services" },
    PersistentVolumeClaim: { page: "storage", of: named },
    BackupTarget: { page: "storage" },
    ...(hubOf(view) && { Site: { page: "sites", of: object.name }, Release: { page: "sites" } }),
  };
  return routes[object.kind] ?? { page: "yaml", of: key };
}
