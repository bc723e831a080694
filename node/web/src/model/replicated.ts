// How replicated volumes and their copies stand, and what a promotion would lose.
import { all, localTime, naturally } from "./view";
import type { Replica, Replicated, View } from "./view";
import { bytes, capital, dayAndClock, list, nameOf } from "./words";
import type { Tone } from "./workloads";

/** The answer to a promotion, and to its dry run. */
export interface Promotion {
  node: string;
  from: string;
  safe?: boolean;
  why?: string;
  written?: string;
  /** The other claims that its pods need on the same node. */
  with?: string[];
}

const healthTones: Record<string, Tone> = { Healthy: "good", Degraded: "warn", NearlyFull: "warn" };
const healthNames: Record<string, string> = {
  NeedsPromotion: "Needs promotion",
  NearlyFull: "Nearly full",
  ReadOnly: "Read-only",
};
const copyTones: Record<string, Tone> = { Primary: "good", Current: "good", Following: "good", Away: "bad", Failed: "bad" };

export const healthTone = (v: Replicated): Tone => (v.copies.some(differs) ? "bad" : (healthTones[v.health] ?? "bad"));
export const healthName = (v: Replicated) =>
  v.health === "Healthy" && v.copies.some(differs) ? "Copies differ" : (healthNames[v.health] ?? v.health);
export const copyTone = (copy: Replica): Tone => (differs(copy) ? "bad" : (copyTones[copy.state] ?? "warn"));
export const claimOf = ({ namespace, claim }: Replicated) => nameOf({ namespace, name: claim });
export const sentence = (text = "") => text && `${/^(its?|the|a|no|to|without) /.test(text) ? capital(text) : text}.`;

function differs(copy: Replica) {
  return !!copy.differs?.length;
}

/** The worst first. */
export function replicatedOf(view: View): Replicated[] {
  const rank = (v: Replicated) => ["bad", "warn", "good"].indexOf(healthTone(v));
  return all(view.replicated).sort((a, b) => rank(a) - rank(b) || naturally(claimOf(a), claimOf(b)));
}

/** How far a copy is behind, as far as anybody can tell. */
export function lagOf(view: View, { state, percent, lagBytes, written }: Replica): string {
  if (percent) return `${percent}% ${state === "Inconsistent" ? "caught up" : "compared"}`;
  if (lagBytes) return `${bytes(lagBytes)} behind`;
  return written ? `last written ${dayAndClock(localTime(view, written))}` : "";
}

export function remarkOn(copy: Replica): string {
  if (differs(copy)) return "A scrub has found other data than the primary's.";
  if (copy.problem) return sentence(copy.problem);
  if (copy.takesOver && copy.state !== "Away") return "It has every acknowledged write.";
  return copy.state === "Inconsistent" ? "It cannot be used until it has caught up." : "";
}

export const mayPromote = (v: Replicated, copy: Replica) =>
  v.health === "NeedsPromotion" && (copy.state === "Current" || copy.state === "Behind");

export function promotionWords(view: View, p: Promotion): string {
  const since = p.written ? `after ${dayAndClock(localTime(view, p.written))}` : `since ${p.node} was last in step`;
  const other = p.from === p.node ? "any node that took over" : p.from;
  const words = p.safe
    ? [`Nothing is lost: the copy on ${p.node} has every acknowledged write.`]
    : [
        sentence(p.why),
        `The volume loses whatever was written ${since}.`,
        `That stays in the image on ${other}, which is set aside and never merged.`,
        `Make sure that ${other} is off, and not only cut off: its pods would go on writing.`,
      ];
  return [...words, p.with?.length && `Its pods also need ${list(p.with)} on ${p.node}.`].filter(Boolean).join(" ");
}
