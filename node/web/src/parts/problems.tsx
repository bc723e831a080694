// What is wrong, why, and what to do.
import { useEffect, useRef } from "preact/hooks";
import { routeOf, storiesOf } from "../model/problems";
import type { Story } from "../model/problems";
import { localTime } from "../model/view";
import type { Problem, View } from "../model/view";
import { capital, plural } from "../model/words";
import { Badge, Since, linkTo, useFirst } from "./common";

const tones = { critical: "bad", warning: "warn", notice: undefined } as const;
const effectsMax = 8;

function Summary({ view, problem }: { view: View; problem: Problem }) {
  const route = routeOf(view, problem);
  if (!route || linkTo(route) === location.hash) return <>{problem.summary}</>;
  // This summary quotes a site, whose words must not look like something to click.
  if (route.page === "sites" && route.of)
    return (
      <>
        {problem.summary} <a href={linkTo(route)}>See its report</a>
      </>
    );
  return <a href={linkTo(route)}>{problem.summary}</a>;
}

function Item({ view, story: { problem, effects }, marked }: { view: View; story: Story; marked?: string }) {
  const item = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (!marked) return;
    item.current?.focus({ preventScroll: true });
    item.current?.scrollIntoView({ block: "center" });
  }, [marked]);
  return (
    <li ref={item} class={marked && "marked"} aria-current={!!marked || undefined} tabIndex={marked ? -1 : undefined}>
      <Badge tone={tones[problem.severity]}>{capital(problem.severity)}</Badge>
      <div>
        <p>
          <b>
            <Summary view={view} problem={problem} />
          </b>{" "}
          {problem.since && (
            <small>
              began <Since time={localTime(view, problem.since)} /> ago
            </small>
          )}
        </p>
        {problem.cause && <p>{problem.cause}</p>}
        {effects.length > 0 && (
          <ul class="effects" aria-label="What follows from it">
            {effects
              .toSorted((a, b) => Number(b.id === marked) - Number(a.id === marked))
              .slice(0, effectsMax)
              .map((effect) => (
                <li key={effect.id} class={effect.id === marked ? "marked" : ""}>
                  <Summary view={view} problem={effect} />
                </li>
              ))}
            {effects.length > effectsMax && <li>and {plural(effects.length - effectsMax, "other")}</li>}
          </ul>
        )}
        {(problem.next ?? problem.command) && (
          <p class="next">
            {problem.next} {problem.command && <code class="value">{problem.command}</code>}
          </p>
        )}
      </div>
    </li>
  );
}

/** marked is the ID of a problem to scroll to. It is shown even if it is far down the list. */
export function Problems({ view, problems, marked }: { view: View; problems: Problem[]; marked?: string }) {
  const told = storiesOf(problems);
  const [first, more] = useFirst(told, 5);
  const wanted = told.find(({ problem, effects }) => [problem, ...effects].some(({ id }) => id === marked));
  const stories = wanted && !first.includes(wanted) ? [...first, wanted] : first;
  if (stories.length === 0) return null;
  return (
    <section class="panel" aria-label="Problems">
      <ul class="problems">
        {stories.map((story) => (
          <Item key={story.problem.id} view={view} story={story} marked={story === wanted ? marked : undefined} />
        ))}
      </ul>
      {more}
    </section>
  );
}
