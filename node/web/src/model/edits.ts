// What the sides of a split have written that the others have not seen.
import { all, groupBy, isLost, keyOf, naturally } from "./view";
import type { Edit, View } from "./view";

/** A cut is noticed late. So long before that, an edit may already have missed the other side. */
const noticeMillis = { compared: 30_000, alone: 2000 };

export interface Divergence {
  about: Edit;
  /** The last edit of each side, in the order of the views. */
  sides: (Edit | undefined)[];
  /** What the heal will bring. unsure: the values are hidden or abridged. */
  outcome: "conflict" | "unsure" | "deleted" | "merges";
}

/** From when on an edit may have missed the others; Infinity if they are all in reach. */
function cutOf(view: View, others: View[]): number {
  const concerns = (node: string) => isLost(view, node) && (others.length === 0 || others.some((other) => other.node === node));
  const silences = all(view.members)
    .filter(({ name }) => concerns(name))
    .map(({ lastHeard }) => (lastHeard ? Date.parse(lastHeard) : 0));
  const heals = all(view.spans).flatMap(({ node, workload, until }) =>
    until && !workload && concerns(node) ? Date.parse(until) : [],
  );
  return Math.max(Math.min(...silences) - (others.length ? noticeMillis.compared : noticeMillis.alone), ...heals);
}

function unshared(view: View, others: View[]): Edit[] {
  const since = cutOf(view, others);
  const known = others.map((other) => new Set(all(other.edits).map((edit) => edit.write)));
  const shared = (edit: Edit) => known.length > 0 && known.every((writes) => writes.has(edit.write));
  const inOrder = [...view.edits].sort(([a], [b]) => Number(a) - Number(b)).map(([, edit]) => edit);
  return inOrder.filter((edit) => Date.parse(edit.seen) >= since && !isLost(view, edit.node) && !shared(edit));
}

function outcomeOf(edits: Edit[]): Divergence["outcome"] {
  if (new Set(edits.map((edit) => edit.write)).size < 2) return "merges";
  if (new Set(edits.map((edit) => edit.value)).size > 1) return "conflict";
  return edits.some((edit) => edit.value?.endsWith("...") ?? true) ? "unsure" : "merges";
}

export const onSeveralSides = (row: Divergence) => new Set(row.sides.flatMap((edit) => edit?.write ?? [])).size > 1;

/** One row for each field. Those that several sides have written come first. */
export function divergences(views: View[]): Divergence[] {
  const edits = views.flatMap((view, side) => unshared(view, views.toSpliced(side, 1)).map((edit) => ({ edit, side })));
  const rows = [...groupBy(edits, ({ edit }) => `${keyOf(edit)} ${edit.field ?? ""}`)]
    .sort(([a], [b]) => naturally(a, b))
    .map(([, group]) => ({ about: group[0].edit, sides: views.map((_, i) => group.findLast(({ side }) => side === i)?.edit) }));
  const deleted = new Set(
    rows.filter((row) => row.sides.some((edit) => edit?.action === "deleted")).map((row) => keyOf(row.about)),
  );
  return rows
    .map((row): Divergence => ({
      ...row,
      outcome: deleted.has(keyOf(row.about)) ? "deleted" : outcomeOf(row.sides.filter((edit) => !!edit)),
    }))
    .sort((a, b) => Number(onSeveralSides(b)) - Number(onSeveralSides(a)));
}
