// The frame around every page.
import type { FunctionComponent } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useFeeds } from "./api/feed";
import { home } from "./api/http";
import { parseRoute, titles } from "./model/route";
import type { Page } from "./model/route";
import { Bar, NoAnswer } from "./parts/bar";
import { Changes } from "./parts/changes";
import type { PageProps } from "./parts/common";
import { Footer, Header } from "./parts/header";
import { SignedOut } from "./parts/signed-out";
import { AppPage } from "./views/app";
import { Compare } from "./views/compare";
import { Conflicts } from "./views/conflicts";
import { Deploy } from "./views/deploy";
import { Nodes } from "./views/nodes";
import { Overview } from "./views/overview";
import { Rehearsal } from "./views/rehearsal";
import { Services } from "./views/services";
import { Setup } from "./views/setup";
import { Sites } from "./views/sites";
import { Storage } from "./views/storage";
import { Timeline } from "./views/timeline";
import { WorkloadsPage } from "./views/workloads";
import { Yaml } from "./views/yaml";

const components: Record<Page, FunctionComponent<PageProps>> = {
  overview: Overview,
  workloads: WorkloadsPage,
  nodes: Nodes,
  services: Services,
  storage: Storage,
  sites: Sites,
  deploy: Deploy,
  timeline: Timeline,
  conflicts: Conflicts,
  compare: Compare,
  whatif: Rehearsal,
  app: AppPage,
  setup: Setup,
  yaml: Yaml,
};

/** On these, each thing has a page of its own. */
const detailed: Page[] = ["workloads", "nodes", "storage", "sites", "app", "yaml"];

export function App({ writable }: { writable: boolean }) {
  const [route, setRoute] = useState(() => parseRoute(location.hash));
  const [{ view, failure } = {}] = useFeeds([route.as ?? home]);
  const main = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const follow = () => {
      const next = parseRoute(location.hash);
      if (next.page !== route.page || (detailed.includes(next.page) && next.of !== route.of)) {
        main.current?.focus({ preventScroll: true });
        scrollTo(0, 0);
      }
      setRoute(next);
    };
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, [route]);
  useEffect(() => {
    document.title = [titles[route.page], view?.node, "holon"].filter(Boolean).join(" · ");
  }, [route.page, view?.node]);

  if (failure?.signedOut) return <SignedOut why={failure.message} />;
  const Content = components[route.page];
  return (
    <Changes writable={writable} node={view?.node}>
      <Header view={view} route={route} skip={() => main.current?.focus()} />
      {view && <Bar view={view} route={route} failure={failure} />}
      <main ref={main} tabIndex={-1} class={view && failure ? "stale" : ""}>
        {view ? <Content key={view.node} view={view} route={route} /> : <NoAnswer route={route} failure={failure} />}
      </main>
      <Footer />
    </Changes>
  );
}
