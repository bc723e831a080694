// The address of a page: #PAGE?as=NODE&..., or #problems/ID as notifications have it.

import { hubOf } from "./view";
import type { View } from "./view";

const pages = {
  overview: "Overview",
  workloads: "Workloads",
  nodes: "Nodes",
  services: "Services",
  storage: "Storage",
  sites: "Sites",
  deploy: "Deploy",
  timeline: "Timeline",
  conflicts: "Conflicts",
  compare: "Compare",
  whatif: "What if",
};
export const titles = { ...pages, app: "Application", setup: "Backups and notifications", yaml: "YAML" };
export type Page = keyof typeof titles;

/** The pages of the menu, with their titles. */
export const menuOf = (view?: View) =>
  (Object.entries(pages) as [Page, string][]).filter(([page]) => page !== "sites" || (view && hubOf(view)));

/** Earlier names, which people have in their bookmarks. */
const renamed = new Map<string, Page>([
  ["why", "workloads"],
  ["data", "storage"],
  ["rehearsal", "whatif"],
]);

export interface Route {
  page: Page;
  /** The node whose view is shown; without it, the one that the session began with. */
  as?: string;
  /** What the page is about: a workload, a Service, a claim, a site, any object, one node or several. */
  of?: string;
  pod?: string;
  /** The ID of the problem that the first page marks. */
  problem?: string;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // a link that was cut short
  }
}

export function parseRoute(hash: string): Route {
  const [page = "", query] = hash.slice(1).split("?");
  const { as, of, pod, problem } = Object.fromEntries(new URLSearchParams(query));
  if (page.startsWith("problems/")) return { page: "overview", as, problem: decoded(page.slice("problems/".length)) };
  return {
    page: Object.hasOwn(titles, page) ? (page as Page) : (renamed.get(page) ?? "overview"),
    as,
    of,
    pod,
    ...(problem && { problem }),
  };
}

export function formatRoute({ page, ...rest }: Route): string {
  const query = new URLSearchParams(Object.entries(rest).filter(([, value]) => value)).toString().replaceAll("%2F", "/");
  return `#${page}${query && "?"}${query}`;
}
