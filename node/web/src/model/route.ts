// The address of a page: #PAGE?as=NODE&...

/** The pages of the menu. */
export const pages = {
  overview: "Overview",
  workloads: "Workloads",
  nodes: "Nodes",
  services: "Services",
  storage: "Storage",
  deploy: "Deploy",
  timeline: "Timeline",
  conflicts: "Conflicts",
  compare: "Compare",
  whatif: "What if",
};
export const titles = { ...pages, yaml: "YAML" };
export type Page = keyof typeof titles;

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
  /** What the page is about: a workload, a Service, a claim, any object, one node or several. */
  of?: string;
  pod?: string;
}

export function parseRoute(hash: string): Route {
  const [page = "", query] = hash.slice(1).split("?");
  const { as, of, pod } = Object.fromEntries(new URLSearchParams(query));
  return { page: Object.hasOwn(titles, page) ? (page as Page) : (renamed.get(page) ?? "overview"), as, of, pod };
}

export function formatRoute({ page, ...rest }: Route): string {
  const query = new URLSearchParams(Object.entries(rest).filter(([, value]) => value)).toString().replaceAll("%2F", "/");
  return `#${page}${query && "?"}${query}`;
}
