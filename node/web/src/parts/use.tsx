// Real use: meters for now, and graphs for the last day.
import { useState } from "preact/hooks";
import { useUse } from "../api/use";
import { ceiling, cpu, memory, percent, runsOf } from "../model/use";
import type { Dot, Measure, Point, Use } from "../model/use";
import { isFinished } from "../model/view";
import type { Pod, View } from "../model/view";
import { dayAndClock, list } from "../model/words";
import { Panel, Problem } from "./common";

const fullShare = 0.9;
const windows = { "10 min": 600_000, "1 h": 3_600_000, "24 h": 86_400_000 };

/** Only a picture of a figure that stands beside it. */
export function Meter({ used, total }: { used: number; total: number }) {
  return <i class={`meter ${used > fullShare * total ? "full" : ""}`} style={{ "--used": percent(used, total) }} />;
}

export interface Series {
  measure: Measure;
  /** None if nothing runs now. */
  now?: number;
  total?: number;
  requested?: number;
}

interface GraphProps extends Series {
  points: Point[];
  since: number;
  until: number;
  skew: number;
}

function Graph({ measure, now, total, requested, points, since, until, skew }: GraphProps) {
  const [pointed, setPointed] = useState<Dot>();
  const { name, spell } = measure;
  const runs = runsOf(points, measure.field, since);
  const dots = runs.flat();
  const from = dots[0]?.time ?? since;
  const peak = Math.max(0, ...dots.map(({ value }) => value));
  const top = total ? Math.max(total, peak) : ceiling(Math.max(peak, requested ?? 0), measure);
  const x = (time: number) => ((100 * (time - from)) / Math.max(until - from, 1)).toFixed(2);
  const y = (value: number) => (100 - (100 * value) / top).toFixed(2);
  const steps = (run: Dot[]) => run.map((dot) => `${x(dot.time)} ${y(dot.value)}`).join("L");
  const point = (e: PointerEvent & { currentTarget: Element }) => {
    const { left, width } = e.currentTarget.getBoundingClientRect();
    const time = from + ((e.clientX - left) / width) * (until - from);
    setPointed(dots.toSorted((a, b) => Math.abs(a.time - time) - Math.abs(b.time - time))[0]);
  };
  const [shown, began] = [pointed?.value ?? now, dayAndClock(from - skew)];
  return (
    <figure class="graph">
      <figcaption>
        {name} <strong>{shown === undefined ? "none" : spell(shown)}</strong>
        {pointed ? `at ${dayAndClock(pointed.time - skew)}` : `now, peak ${spell(peak)}`}
      </figcaption>
      <p>
        <small>{spell(top)}</small>
        {!!requested && <small>dashed: {spell(requested)} requested</small>}
      </p>
      <svg
        viewBox="0 0 100 100"
        preserveAspectRatio="none"
        role="img"
        aria-label={`${name} since ${began}: from ${spell(dots[0]?.value ?? 0)} to ${spell(dots.at(-1)?.value ?? 0)}`}
        onPointerMove={point}
        onPointerLeave={() => setPointed(undefined)}
      >
        <path class="area" d={runs.map((run) => `M${steps(run)}V100H${x(run[0]?.time ?? from)}Z`).join("")} />
        <path class="line" d={runs.map((run) => `M${steps(run)}h0`).join("")} />
        {!!requested && <path class="rule" d={`M0 ${y(Math.min(requested, top))}H100`} />}
        {pointed && <path class="rule" d={`M${x(pointed.time)} 0V100`} />}
      </svg>
      <p>
        <small>{began}</small>
        <small>now</small>
      </p>
    </figure>
  );
}

interface GraphsProps {
  view: View;
  title: string;
  use?: Use;
  error?: string;
  points?: Point[];
  series: Series[];
}

export function Graphs({ view, title, use, error, points = [], series }: GraphsProps) {
  const [width, setWidth] = useState(windows["24 h"]);
  const last = points.at(-1);
  const buttons = (
    <div class="row">
      {Object.entries(windows).map(([label, millis]) => (
        <button key={label} aria-pressed={millis === width} onClick={() => setWidth(millis)}>
          {label}
        </button>
      ))}
    </div>
  );
  // A line that is still growing ends at the right edge.
  const until = use && last && use.time - Date.parse(last.time) < 2000 * last.seconds ? Date.parse(last.time) : (use?.time ?? 0);
  return (
    <Panel title={title} aside={last && buttons}>
      {error && <p class="note">Not known: {error}</p>}
      <Problem text={use?.missing.length ? `No answer from ${list(use.missing)}: what runs there is not counted.` : undefined} />
      {use && !last && <p class="note">Nothing was measured in the last day.</p>}
      {use && last && (
        <div class="graphs">
          {series.map((s) => (
            <Graph key={s.measure.name} {...s} points={points} since={use.time - width} until={until} skew={view.skew} />
          ))}
        </div>
      )}
    </Panel>
  );
}

export function requestedBy(pods: Pod[], { field }: Measure): number {
  return field === "diskBytes" ? 0 : pods.reduce((sum, pod) => sum + (isFinished(pod) || pod.lastHeard ? 0 : pod[field]), 0);
}

export function WorkloadUse({ view, of, pods }: { view: View; of: string; pods: Pod[] }) {
  const { value, error } = useUse(view, { workload: of });
  const used = value?.workloads.get(of);
  const runs = pods.some((pod) => pod.phase === "Running");
  const series = [cpu, memory].map((measure) => ({
    measure,
    now: runs ? used?.[measure.field] : undefined,
    requested: requestedBy(pods, measure),
  }));
  return (
    <Graphs view={view} title="What its pods use together" use={value} error={error} points={used?.points} series={series} />
  );
}
