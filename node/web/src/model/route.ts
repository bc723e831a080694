// The address of a page: #PAGE?as=NODE&...

export const pages = {
  islands: "Islands",
  why: "Why",
  conflicts: "Conflicts",
  services: "Services",
  compare: "Compare",
  timeline: "Timeline",
  rehearsal: "Rehearsal",
  data: "Data",
};
export type Page = keyof typeof pages;

export interface Route {
  page: Page;
  /** The node whose view is shown; without it, the one that the session began with. */
  as?: string;
  /** What the page is about: a workload, a Service, one node or several. */
  of?: string;
  pod?: string;
}

export function parseRoute(hash: string): Route {
  const [page = "", query] = hash.slice(1).split("?");
  const { as, of, pod } = Object.fromEntries(new URLSearchParams(query));
  return { page: Object.hasOwn(pages, page) ? (page as Page) : "islands", as, of, pod };
}

export function formatRoute({ page, ...rest }: Route): string {
  const query = new URLSearchParams(Object.entries(rest).filter(([, value]) => value)).toString().replaceAll("%2F", "/");
  return `#${page}${query && "?"}${query}`;
}
