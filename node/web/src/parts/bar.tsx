// Whose truth the page shows.
import { useState } from "preact/hooks";
import type { Answer } from "../api/feed";
import { call, holon, home, messageOf } from "../api/http";
import { formatRoute } from "../model/route";
import type { Route } from "../model/route";
import { all, isLost, localTime, memberNames, statusOf } from "../model/view";
import type { View } from "../model/view";
import { plural } from "../model/words";
import { Problem, Since } from "./common";
import type { PageProps } from "./common";
import { Icon } from "./icon";

const linksMax = 6;

function Reach({ view }: { view: View }) {
  const status = statusOf(view);
  if (!status) return <>your rights do not show the members.</>;
  const heard = all(view.members).flatMap((m) => (m.state === "unreachable" && m.lastHeard ? localTime(view, m.lastHeard) : []));
  return (
    <>
      {status.reached} of {plural(status.counted, "member")}, {status.majorityView ? "majority" : <b>no majority</b>}
      {heard.length > 0 && (
        <>
          , <Since time={Math.max(...heard)} /> since the others were heard
        </>
      )}
      .
    </>
  );
}

export function Bar({ view, route, failure }: PageProps & Pick<Answer, "failure">) {
  const others = memberNames(view).filter((name) => name !== view.node);
  const lost = others.filter((name) => isLost(view, name));
  const linked = others.length > linksMax ? [...new Set([...lost.slice(0, 2), ...others])].slice(0, 4) : others;
  const tone = failure || statusOf(view)?.majorityView === false ? "bad" : lost.length ? "warn" : "calm";
  return (
    <section class={`bar ${tone}`} aria-label="Whose view this is">
      <p>
        <Icon name="eye" />{" "}
        {failure ? (
          <>
            <b role="alert">{view.node} does not answer.</b> This is what it saw <Since time={failure.since} /> ago (
            {failure.message}).
          </>
        ) : (
          <>
            <b>As {view.node} sees it:</b> <Reach view={view} />
          </>
        )}
      </p>
      {others.length > 0 && (
        <nav aria-label="Ask another node">
          Ask
          {linked.map((name) => (
            <a
              key={name}
              href={formatRoute({ ...route, as: name })}
              class={isLost(view, name) ? "lost" : ""}
              title={view.members.get(name)?.state}
            >
              {name}
            </a>
          ))}
          {others.length > linksMax && (
            <select
              aria-label="Any node"
              value=""
              onChange={(e) => (location.hash = formatRoute({ ...route, as: e.currentTarget.value }))}
            >
              <option value="">more…</option>
              {others.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          )}
        </nav>
      )}
    </section>
  );
}

/** The browser may reach a node that the server of this page does not, so it is offered a link to go there itself. */
export function NoAnswer({ route, failure }: { route: Route } & Pick<Answer, "failure">) {
  const [problem, setProblem] = useState<string>();
  const here = formatRoute({ ...route, as: undefined });
  const visit = async () => {
    const { url } = await call<{ url: string }>(home, `${holon}/links`, { method: "POST", body: { node: route.as } });
    location.assign(`${url}&${here.slice(1)}`);
  };
  if (!failure)
    return (
      <div class="empty">
        <h1>Asking {route.as ?? "the node"}…</h1>
      </div>
    );
  return (
    <div class="empty">
      <h1>{route.as ?? "The node"} does not answer</h1>
      <p>{failure.message}</p>
      {route.as && (
        <div class="row">
          <button class="primary" onClick={() => void visit().catch((error: unknown) => setProblem(messageOf(error)))}>
            Try {route.as}'s own console
          </button>
          <a href={here}>Back to the first node</a>
        </div>
      )}
      <Problem text={problem} />
    </div>
  );
}
