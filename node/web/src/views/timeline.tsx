// The recent past, as one node has seen it.
import { useState } from "preact/hooks";
import { useAsk } from "../api/ask";
import { happenings, lanesOf } from "../model/timeline";
import type { ClusterEvent, Happening } from "../model/timeline";
import { clock, duration, list } from "../model/words";
import { Heading, Panel, Problem, Table, useFirst, useNow } from "../parts/common";
import type { PageProps } from "../parts/common";

const windows = [2, 5, 15, 60, 24 * 60].map((minutes) => minutes * 60_000);
const marksPerLane = 120;
const lanesAtFirst = 20;

const kinds: Record<Happening["kind"], string> = {
  split: "Split",
  "stand-in": "Stand-in",
  merge: "Merge",
  rollout: "Rollout",
  edit: "Edit",
  warning: "Warning",
  event: "Event",
};

function Key({ kind }: Pick<Happening, "kind">) {
  return (
    <span class="key">
      <i class={`mark is-${kind}`} />
      {kinds[kind]}
    </span>
  );
}

export function Timeline({ view }: PageProps) {
  const now = useNow() + view.skew;
  const events = useAsk<{ items: ClusterEvent[] }>(view.node, "/api/v1/events", [view]);
  const [width, setWidth] = useState(() => {
    const past = happenings(view, [], 0);
    const latest = past.find(({ kind }) => kind === "split") ?? past[0];
    return windows.find((w) => now - (latest?.from ?? now) < 0.8 * w) ?? Math.max(...windows);
  });
  const since = now - width;
  const past = happenings(view, events.value?.items ?? [], since);
  const every = lanesOf(view, past, width / marksPerLane);
  const wasCut = (lane: (typeof every)[number]) =>
    Number(every.length > lanesAtFirst && lane.items.some(({ kind }) => kind === "split"));
  const [lanes, more] = useFirst(
    every.toSorted((a, b) => wasCut(b) - wasCut(a)),
    lanesAtFirst,
  );
  const percent = (time: number) => 100 * Math.min(Math.max((time - since) / width, 0), 1);
  return (
    <>
      <Heading title="Timeline" lead={`What ${view.node} has seen since it started, with the Events of the nodes in its reach.`}>
        {windows.map((w) => (
          <button key={w} aria-pressed={w === width} onClick={() => setWidth(w)}>
            {duration(w)}
          </button>
        ))}
      </Heading>
      <Problem text={events.error} />
      <div class="panel">
        <div class="lanes" role="img" aria-label="A lane for each node. The table below has the same in words.">
          {lanes.map(({ node, items }) => (
            <div key={node} class="lane">
              <b>{node}</b>
              <div>
                {items.map(({ kind, from, until, row, text }, i) => (
                  <i
                    key={i}
                    class={`mark is-${kind}`}
                    title={`${clock(from)} ${text}`}
                    style={{ left: `${percent(from)}%`, width: until && `${percent(until) - percent(from)}%`, "--row": row }}
                  />
                ))}
              </div>
            </div>
          ))}
          <div class="axis">
            {[0, 1, 2, 3].map((i) => (
              <small key={i} class={i % 2 ? "wide" : ""}>
                {clock(since + (i * width) / 4)}
              </small>
            ))}
          </div>
        </div>
        {more}
        <ul class="legend">
          {Object.keys(kinds).map((kind) => (
            <li key={kind}>
              <Key kind={kind as Happening["kind"]} />
            </li>
          ))}
        </ul>
      </div>
      <Panel title="Newest first">
        <Table
          label="What happened"
          items={past}
          step={30}
          columns={[
            { head: "Time", cell: (h) => clock(h.from) },
            { head: "Kind", cell: (h) => <Key kind={h.kind} /> },
            { head: "Node", cell: (h) => list(h.nodes, 3) },
            { head: "What", class: "prose", cell: (h) => h.text },
            { head: "For", class: "number", cell: (h) => h.until && duration(Math.min(h.until, now) - h.from) },
          ]}
        />
      </Panel>
    </>
  );
}
