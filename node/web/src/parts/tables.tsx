// The tables of workloads and of pods.
import { all, groupBy, isFinished, keyOf, localTime, naturally } from "../model/view";
import type { Pod, View } from "../model/view";
import { bytes, list, nameOf, podState, replicaName } from "../model/words";
import { hueOf } from "./block";
import { Badge, Commands, Empty, Panel, Since, Table, linkTo } from "./common";

function NothingRuns() {
  return (
    <Empty title="Nothing runs here yet">
      <p>Type one of these, and watch it appear.</p>
      <Commands
        lines={{
          "holon run web --image nginx": "run something",
          "holon apply -f app.yaml": "or your own manifest",
          "holon token create": "add a machine",
        }}
      />
    </Empty>
  );
}

/** Workloads that lack pods come first. */
export function Workloads({ view }: { view: View }) {
  if (view.workloads.size === 0) return <NothingRuns />;
  const serving = groupBy(
    all(view.pods).filter((pod) => pod.ready || pod.phase === "Succeeded"),
    (pod) => pod.workload,
  );
  const rows = all(view.workloads)
    .map((w) => {
      const pods = serving.get(keyOf(w)) ?? [];
      const served = new Set(pods.map((pod) => pod.slot));
      return { w, pods, lacks: w.slots.filter((slot) => !served.has(slot.index)).length };
    })
    .sort((a, b) => Math.sign(b.lacks) - Math.sign(a.lacks) || naturally(nameOf(a.w), nameOf(b.w)));
  return (
    <Panel title="Workloads">
      <Table
        label="Workloads"
        items={rows}
        step={20}
        columns={[
          {
            head: "Name",
            cell: ({ w }) => (
              <a class={`named ${hueOf(keyOf(w))}`} href={linkTo({ page: "why", of: keyOf(w) })}>
                {nameOf(w)}
              </a>
            ),
          },
          { head: "Kind", cell: ({ w }) => w.kind },
          {
            head: "Ready",
            cell: ({ w, lacks }) => (
              <Badge tone={lacks ? "warn" : "good"}>
                {w.slots.length - lacks} of {w.slots.length}
              </Badge>
            ),
          },
          {
            head: "Runs on",
            cell: ({ pods }) => list([...new Set(pods.flatMap((pod) => (pod.ready && pod.node) || []))].sort(naturally)),
          },
          { head: "Scheduler", cell: ({ w }) => w.scheduler },
          { head: "Stand-ins", class: "number", cell: ({ w }) => w.slots.filter((slot) => slot.standIn).length },
        ]}
      />
    </Panel>
  );
}

function State({ view, pod }: { view: View; pod: Pod }) {
  if (pod.lastHeard)
    return (
      <Badge>
        <span>
          last seen <Since time={localTime(view, pod.lastHeard)} /> ago
        </span>
      </Badge>
    );
  const tone = pod.ready || pod.phase === "Succeeded" ? "good" : isFinished(pod) ? "bad" : "warn";
  return (
    <>
      <Badge tone={tone}>{podState(pod)}</Badge> <small>{pod.message}</small>
    </>
  );
}

export function Pods({ view, pods, chosen, as }: { view: View; pods: Pod[]; chosen?: string; as?: string }) {
  return (
    <Table
      label="Pods"
      items={pods}
      step={20}
      rowClass={(pod) => (pod.name === chosen ? "chosen" : "")}
      columns={[
        {
          head: "Pod",
          cell: (pod) => <a href={linkTo({ page: "why", of: pod.workload, pod: pod.name, ...(as && { as }) })}>{nameOf(pod)}</a>,
        },
        { head: "Replica", class: "wide", cell: (pod) => replicaName(pod.workload, pod.slot) },
        { head: "Node", cell: (pod) => pod.node ?? "none" },
        { head: "State", cell: (pod) => <State view={view} pod={pod} /> },
        { head: "CPU", class: "number wide", cell: (pod) => `${pod.cpuMillis}m` },
        { head: "Memory", class: "number wide", cell: (pod) => bytes(pod.memoryBytes) },
        { head: "Restarts", class: "number", cell: (pod) => pod.restarts },
        { head: "Age", class: "number wide", cell: (pod) => pod.started && <Since time={localTime(view, pod.started)} /> },
      ]}
    />
  );
}
