import { useEffect, useState } from "preact/hooks";
import { call, home, session } from "../api/http";
import { troubledBackups } from "../model/data";
import { urgentCount } from "../model/problems";
import { menuOf } from "../model/route";
import type { Route } from "../model/route";
import { floatsOf } from "../model/services";
import type { View } from "../model/view";
import { SessionsButton } from "../views/sessions";
import { useChanges } from "./changes";
import { linkTo } from "./common";
import { Icon } from "./icon";
import { Search } from "./search";
import { switchTheme } from "./theme";

export function Header({ view, route, skip }: { view?: View; route: Route; skip: () => void }) {
  const { writable, toggle } = useChanges();
  const troubled = view ? troubledBackups(view) : 0;
  const urgent = view ? urgentCount(view) : 0;
  const unheld = view ? floatsOf(view).filter((f) => !f.node).length : 0;
  return (
    <header class="top">
      <button class="skip" onClick={skip}>
        Skip to the content
      </button>
      <a class="brand" href={linkTo({ page: "overview" })}>
        <img src="/console/assets/icon.svg" alt="" width={26} height={26} />
        holon
      </a>
      <nav aria-label="Pages">
        {menuOf(view).map(([page, title]) => (
          <a key={page} href={linkTo({ page })} aria-current={page === route.page ? "page" : undefined}>
            {title}
            {page === "overview" && urgent > 0 && (
              <span class="count" title="Problems">
                {urgent}
              </span>
            )}
            {page === "conflicts" && !!view?.conflicts.size && <span class="count">{view.conflicts.size}</span>}
            {page === "services" && unheld > 0 && (
              <span class="count" title="Floating addresses that no node holds">
                {unheld}
              </span>
            )}
            {page === "storage" && troubled > 0 && (
              <span class="count" title="Backups that have failed or are overdue">
                {troubled}
              </span>
            )}
          </a>
        ))}
      </nav>
      <div class="row">
        {view && <Search view={view} />}
        <button class={writable ? "warn" : ""} onClick={toggle} title={writable ? "Make the console read-only" : "Allow changes"}>
          <Icon name={writable ? "unlocked" : "locked"} />
          {writable ? "Unlocked" : "Read-only"}
        </button>
        <button onClick={switchTheme} aria-label="Switch between dark and light">
          <Icon name="theme" />
        </button>
      </div>
    </header>
  );
}

async function whoAmI(): Promise<string> {
  const body = { apiVersion: "authentication.k8s.io/v1", kind: "SelfSubjectReview" };
  const path = `/apis/${body.apiVersion}/selfsubjectreviews`;
  return (await call<{ status: { userInfo: { username: string } } }>(home, path, { method: "POST", body })).status.userInfo
    .username;
}

export function Footer() {
  const [user, setUser] = useState("");
  useEffect(() => void whoAmI().then(setUser, () => setUser("")), []);
  return (
    <footer class="bottom">
      {user && <span>Signed in as {user}</span>}
      <SessionsButton />
      <button class="plain" onClick={() => void session("DELETE").finally(() => location.reload())}>
        Sign out
      </button>
      <a href="/console/assets/licences.txt">Licences</a>
    </footer>
  );
}
