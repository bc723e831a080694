// What is wrong, why, and what to do.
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
  return route && linkTo(route) !== location.hash ? <a href={linkTo(route)}>{problem.summary}</a> : <>{problem.summary}</>;
}

function Item({ view, story: { problem, effects } }: { view: View; story: Story }) {
  return (
    <li>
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
            {effects.slice(0, effectsMax).map((effect) => (
              <li key={effect.id}>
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

export function Problems({ view, problems }: { view: View; problems: Problem[] }) {
  const [stories, more] = useFirst(storiesOf(problems), 5);
  if (stories.length === 0) return null;
  return (
    <section class="panel" aria-label="Problems">
      <ul class="problems">
        {stories.map((story) => (
          <Item key={story.problem.id} view={view} story={story} />
        ))}
      </ul>
      {more}
    </section>
  );
}
