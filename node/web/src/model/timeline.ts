// The recent past, a lane for each node. All times are by the clock of the view's node.
import { all, groupBy, keyOf, memberNames } from "./view";
import type { View } from "./view";
import { duration, editResult, replicaName, titleOf } from "./words";

export interface ClusterEvent {
  metadata: { creationTimestamp: string };
  involvedObject: { kind: string; namespace?: string; name: string };
  type?: string;
  reason?: string;
  message?: string;
  count?: number;
  lastTimestamp?: string | null;
  reportingInstance?: string;
}

export interface Happening {
  kind: "split" | "stand-in" | "merge" | "rollout" | "edit" | "warning" | "event";
  nodes: string[];
  from: number;
  /** Only of what lasts; Infinity while it does. */
  until?: number;
  text: string;
}

export const eventTime = (event: ClusterEvent) => Date.parse(event.lastTimestamp ?? event.metadata.creationTimestamp);

function ofSpans(view: View): Happening[] {
  return all(view.spans).flatMap((span): Happening[] => {
    const [nodes, from, until] = [[span.node], Date.parse(span.from), span.until ? Date.parse(span.until) : Infinity];
    if (span.workload)
      return [
        { kind: "stand-in", nodes, from, until, text: `Stands in for ${replicaName(keyOf(span.workload), span.slot ?? 0)}` },
      ];
    const split: Happening = { kind: "split", nodes, from, until, text: `Out of ${view.node}'s reach` };
    if (!span.until || !view.members.has(span.node)) return [split];
    return [split, { kind: "merge", nodes, from: until, text: `Back after ${duration(until - from)}: the two states merge` }];
  });
}

function ofEdits(view: View): Happening[] {
  return all(groupBy(all(view.edits), (edit) => `${keyOf(edit)} ${edit.write}`)).map((edits) => ({
    kind: edits.some((edit) => edit.field?.startsWith("spec.template.")) ? "rollout" : "edit",
    nodes: [edits[0].node ?? view.node],
    from: Date.parse(edits[0].seen),
    text: `${titleOf(edits[0])}: ${edits.map((edit) => (edit.field ? `${edit.field} = ${editResult(edit)}` : edit.action)).join(", ")}`,
  }));
}

/** Everything that reaches into the time after since, newest first. */
export function happenings(view: View, events: ClusterEvent[], since: number): Happening[] {
  const told = events.map((event): Happening => {
    const nodes = (event.reportingInstance ?? "").split(",").filter((node) => view.members.has(node));
    const text = `${titleOf(event.involvedObject)}: ${event.message ?? event.reason ?? ""}`;
    return {
      kind: event.type === "Warning" ? "warning" : "event",
      nodes: nodes.length ? nodes : [view.node],
      from: eventTime(event),
      text,
    };
  });
  return [...ofSpans(view), ...ofEdits(view), ...told]
    .filter((h) => (h.until ?? h.from) >= since)
    .sort((a, b) => b.from - a.from);
}

export interface Lane {
  node: string;
  items: (Happening & { row: number })[];
}

const rowsMax = 4;

/** Stacks stand-ins that overlap, and draws one of the things of a kind that fall within a grain of time. */
export function lanesOf(view: View, past: Happening[], grain: number): Lane[] {
  const byNode = groupBy(
    past.toReversed().flatMap((h) => h.nodes.map((node) => ({ node, h }))),
    ({ node }) => node,
  );
  return [...new Set([...memberNames(view), ...byNode.keys()])].map((node) => {
    const busyUntil = Array<number>(rowsMax).fill(-Infinity);
    const items = new Map<string, Lane["items"][number]>();
    for (const { h } of byNode.get(node) ?? []) {
      let row = 0;
      if (h.kind === "stand-in") {
        row = Math.max(
          busyUntil.findIndex((until) => until <= h.from),
          0,
        );
        busyUntil[row] = Math.max(busyUntil[row] ?? 0, h.until ?? 0);
      }
      items.set([h.kind, row, Math.floor(h.from / grain), Math.floor((h.until ?? 0) / grain)].join(), { ...h, row });
    }
    return { node, items: all(items) };
  });
}
