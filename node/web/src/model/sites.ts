// What a hub knows of its sites. See crdt/state/fleet.go. Every word of a report is the site's own, and may be anything.
import type { Question } from "./apps";
import { naturally } from "./view";
import type { Tone } from "./workloads";

export interface Report {
  nodes: number;
  nodesInReach: number;
  versions?: string[];
  sources?: { name: string; release?: string; commit?: string; state: string; message?: string }[];
  apps?: ({ name: string } & Record<Question, string>)[];
  /** The worst first. */
  problems?: { severity: string; summary: string }[];
  lastBackup?: string;
  omitted?: number;
}
export interface Site {
  name: string;
  labels?: Record<string, string>;
  state: string;
  message?: string;
  lastHeard?: string;
  /** The last one, however old. See `today`. */
  report?: Report;
  rival?: string;
}
export interface Wave {
  name: string;
  commit?: string;
  halted?: boolean;
  sites: number;
  current: number;
  updating: number;
  failed: number;
  silent: number;
}
export interface Release {
  name: string;
  state: string;
  message?: string;
  error?: string;
  waves: Wave[] | null;
}
export interface Fleet {
  sites: Site[];
  releases: Release[];
}

// A Map, since a site could call its state "constructor".
const tones = new Map<string, Tone>([
  ["current", "good"],
  ["yes", "good"],
  ["silent", "warn"],
  ["unknown", "warn"],
  ["warning", "warn"],
  ["failed", "bad"],
  ["halted", "bad"],
  ["no", "bad"],
  ["critical", "bad"],
]);
/** Of a state, an answer or a severity. */
export const toneOf = (word: string) => tones.get(word);

/** The report, if it says how the site is now. */
export const today = (site: Site) => (site.state === "silent" ? undefined : site.report);

export const shortCommit = (commit = "") => commit.slice(0, 12);
export const commitsOf = ({ report }: Site) => [...new Set(report?.sources?.map((s) => shortCommit(s.commit)))].filter(Boolean);
export const labelsOf = (site: Site) => Object.entries(site.labels ?? {}).map((label) => label.join("="));

export interface Share {
  text: string;
  tone?: Tone;
}

export function nodesOf(site: Site): Share | undefined {
  const report = today(site);
  return (
    report && { text: `${report.nodesInReach}/${report.nodes}`, tone: report.nodesInReach < report.nodes ? "warn" : undefined }
  );
}

/** Counts the yeses among the applications for which a question arises. An answer that this page does not know is no yes. */
export function shareOf(site: Site, question: Question): Share | undefined {
  const answers = (today(site)?.apps ?? []).map((app) => app[question]).filter((answer) => answer !== "-");
  if (answers.length === 0) return undefined;
  const yeses = answers.filter((answer) => answer === "yes").length;
  return {
    text: `${yeses}/${answers.length}`,
    tone: answers.includes("no") ? "bad" : yeses < answers.length ? "warn" : undefined,
  };
}

/** Go takes some times that a browser cannot read. */
export function backupTime(report?: Report): number | undefined {
  const time = Date.parse(report?.lastBackup ?? "");
  return Number.isNaN(time) ? undefined : time;
}

const urgentProblem = (site: Site) => today(site)?.problems?.find(({ severity }) => severity !== "notice");

export const noteOf = (site: Site) =>
  [site.rival && "a second cluster calls with its token", site.message, urgentProblem(site)?.summary].find(Boolean);

const states = ["failed", "halted", "silent", "held", "updating", "waiting", "new", "current"];
const byState = (a: string, b: string) => states.indexOf(a) - states.indexOf(b);

/** A site can be current, and its applications down. */
function urgencyOf(site: Site): number {
  const problem = urgentProblem(site);
  if (site.state === "failed" || problem?.severity === "critical" || shareOf(site, "answers")?.tone === "bad") return 3;
  if (site.state === "silent") return 2;
  return problem || site.rival || nodesOf(site)?.tone ? 1 : 0;
}

export const worstSites = (sites: Site[]) =>
  sites
    .map((site) => ({ site, urgency: urgencyOf(site) }))
    .sort((a, b) => b.urgency - a.urgency || byState(a.site.state, b.site.state) || naturally(a.site.name, b.site.name))
    .map(({ site }) => site);

export const worstReleases = (releases: Release[]) =>
  releases.toSorted((a, b) => Number(b.state === "halted") - Number(a.state === "halted") || naturally(a.name, b.name));

/** How many sites have each state that occurs, the worst first. */
export function countStates(sites: Site[]): [string, number][] {
  const counts = new Map<string, number>();
  for (const { state } of sites) counts.set(state, (counts.get(state) ?? 0) + 1);
  return [...counts].sort(([a], [b]) => byState(a, b));
}

/** Each term is part of a name, a state or a label. A whole label finds only itself: floor=1 does not find floor=10. */
export function matching(sites: Site[], query: string): Site[] {
  let found = sites.map((site) => ({ site, words: [site.name, site.state, ...labelsOf(site)].map((w) => w.toLowerCase()) }));
  const known = new Set(found.flatMap(({ words }) => words));
  for (const term of query.toLowerCase().split(/\s+/)) {
    const whole = term.includes("=") && known.has(term);
    found = found.filter(({ words }) => words.some((word) => (whole ? word === term : word.includes(term))));
  }
  return found.map(({ site }) => site);
}
