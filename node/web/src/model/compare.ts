// What two nodes say differently.
import { divergences } from "./edits";
import { endpointsOf } from "./services";
import { all, naturally, statusOf } from "./view";
import type { View } from "./view";
import { editResult, list, nameOf, plural, podState, titleOf } from "./words";

export interface Difference {
  subject: string;
  left?: string;
  right?: string;
}
export interface Topic {
  title: string;
  differences: Difference[];
}

/** Each topic turns a view into statements about subjects, which are then compared as text. */
const topics: Record<string, (view: View) => [subject: string, statement: string][]> = {
  Members: (view) => [
    ["Majority", statusOf(view)?.majorityView ? "in reach" : "not in reach"],
    ...all(view.members).map((member): [string, string] => [member.name, member.state]),
  ],
  Workloads: (view) =>
    all(view.workloads).map((w) => [titleOf(w), `${plural(w.slots.length, "replica")}, scheduled by ${w.scheduler}`]),
  Services: (view) =>
    all(view.services).map((service) => {
      const addresses = endpointsOf(view, service)
        .filter((e) => e.ready)
        .map((e) => e.address)
        .sort(naturally);
      return [nameOf(service), `${service.spec.clusterIP ?? ""} → ${list(addresses, Infinity) || "nowhere"}`];
    }),
  Conflicts: (view) => all(view.conflicts).map((c) => [`${titleOf(c)} ${c.field}`, `open, ${c.winner.node} wins`]),
  Pods: (view) => all(view.pods).map((pod) => [nameOf(pod), `${podState(pod)} on ${pod.node ?? "no node"}`]),
};

export function compare(a: View, b: View): Topic[] {
  const edits = divergences([a, b]).map(({ about, sides }) => {
    const [left, right] = sides.map((edit) => (edit ? editResult(edit) : "not edited"));
    return { subject: `${titleOf(about)} ${about.field ?? ""}`, left, right };
  });
  const rest = Object.entries(topics).map(([title, statements]) => {
    const [left, right] = [new Map(statements(a)), new Map(statements(b))];
    const subjects = [...new Set([...left.keys(), ...right.keys()])].filter(
      (subject) => left.get(subject) !== right.get(subject),
    );
    return {
      title,
      differences: subjects.sort(naturally).map((subject) => ({ subject, left: left.get(subject), right: right.get(subject) })),
    };
  });
  return [{ title: "Edits", differences: edits }, ...rest].filter((topic) => topic.differences.length > 0);
}

/** Cuts a text in three: the words that it begins with like the other, those that differ, and the common end. */
export function contrast(text: string, other: string): string[] {
  const [ours, theirs] = [text.split(/( )/), other.split(/( )/)];
  let [from, to] = [0, ours.length];
  while (from < to && ours[from] === theirs[from]) from++;
  while (to > from && ours[to - 1] === theirs[to - 1 + theirs.length - ours.length]) to--;
  return [ours.slice(0, from), ours.slice(from, to), ours.slice(to)].map((words) => words.join(""));
}
