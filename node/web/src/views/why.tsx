// One workload: where its replicas run, and why.
import { useEffect, useRef, useState } from "preact/hooks";
import { canRoll, canScale, restart, scale, undo } from "../api/actions";
import { useAsk } from "../api/ask";
import { holon } from "../api/http";
import { blocksOf } from "../model/islands";
import { eventTime } from "../model/timeline";
import type { ClusterEvent } from "../model/timeline";
import { all, groupBy, isLost, keyOf, memberNames, naturally } from "../model/view";
import type { Pod, Slot, View, Workload } from "../model/view";
import { clock, isNumbered, list, nameOf, plural, titleOf, workloadName } from "../model/words";
import { PodBlock } from "../parts/block";
import { useChanges } from "../parts/changes";
import { Badge, Fact, Heading, Panel, Problem, Sentences, Table, useFirst } from "../parts/common";
import type { PageProps } from "../parts/common";
import { PodPanel } from "../parts/pod";
import { Pods, Workloads } from "../parts/tables";

/** In a larger cluster, only nodes that have a part in the slots shown get a column. */
const columnsMax = 8;

interface Props {
  view: View;
  workload: Workload;
  pods: Pod[];
}

function Actions({ view: { node }, workload }: Props) {
  const { act } = useChanges();
  const [typed, setTyped] = useState<string>();
  const [name, replicas] = [nameOf(workload), Number(typed ?? workload.slots.length)];
  useEffect(() => setTyped(undefined), [workload.slots.length]);
  const submit = (e: Event) => {
    e.preventDefault();
    act({
      title: `Scale ${name} to ${replicas}`,
      warning: replicas ? undefined : "All its pods stop.",
      run: () => scale(node, workload, replicas),
    });
  };
  return (
    <>
      {canScale(workload) && (
        <form class="row" onSubmit={submit}>
          <input
            type="number"
            aria-label="Replicas"
            min={0}
            required
            value={typed ?? replicas}
            onInput={(e) => setTyped(e.currentTarget.value)}
          />
          <button>Scale</button>
        </form>
      )}
      {canRoll(workload) && (
        <>
          <button
            onClick={() =>
              act({ title: `Restart ${name}`, warning: "All its pods are replaced.", run: () => restart(node, workload) })
            }
          >
            Restart
          </button>
          <button
            onClick={() =>
              act({
                title: `Roll ${name} back`,
                warning: "Its pods return to the previous revision.",
                run: () => undo(node, workload),
              })
            }
          >
            Undo rollout
          </button>
        </>
      )}
    </>
  );
}

function Slots({ view, workload, pods }: Props) {
  const [slots, more] = useFirst(workload.slots, 12);
  const indexes = new Set(slots.map((slot) => slot.index));
  const shown = pods.filter((pod) => indexes.has(pod.slot));
  const cells = groupBy(blocksOf(view, shown), ({ pod }) => `${pod.slot} ${pod.node ?? ""}`);
  const involved = [...slots.flatMap((slot) => slot.home ?? []), ...shown.flatMap((pod) => pod.node ?? [])];
  const nodes = [...new Set([...involved, ...(view.members.size > columnsMax ? [] : memberNames(view))])].sort(naturally);
  const columns = nodes.map((node) => ({
    head: node + (isLost(view, node) ? " · out of reach" : node === workload.scheduler ? " · scheduler" : ""),
    class: isLost(view, node) ? "berth lost" : "berth",
    cell: (slot: Slot) =>
      cells.get(`${slot.index} ${node}`)?.map((block) => <PodBlock key={block.pod.name} block={block} />) ??
      (slot.home === node && <small>home</small>),
  }));
  return (
    <>
      <Table
        label="Slots"
        items={slots}
        step={Infinity}
        columns={[
          { head: "Slot", cell: (slot) => <b>{isNumbered(keyOf(workload)) ? `#${slot.index}` : slot.home}</b> },
          ...columns,
          { head: "Why", class: "prose", cell: (slot) => slot.reasons?.join(" ") },
        ]}
      />
      {more}
    </>
  );
}

function Events({ view, workload, pods }: Props) {
  const path = `/api/v1/namespaces/${workload.namespace ?? ""}/events`;
  const { value, error } = useAsk<{ items: ClusterEvent[] }>(view.node, path, [
    workload,
    pods.map((pod) => [pod.name, pod.reason, pod.restarts]).join(),
  ]);
  const names = new Set(pods.map((pod) => pod.name));
  const events = (value?.items ?? [])
    .filter(({ involvedObject: { kind, name } }) =>
      kind === "Pod" ? names.has(name) : kind === workload.kind && name === workload.name,
    )
    .sort((a, b) => eventTime(b) - eventTime(a));
  return (
    <Panel title="Events">
      <Problem text={error} />
      {events.length === 0 ? (
        value && <p class="note">None in the last hour.</p>
      ) : (
        <Table
          label="Events"
          items={events}
          step={8}
          columns={[
            { head: "Time", cell: (e) => clock(eventTime(e)) },
            { head: "Reason", cell: (e) => <Badge tone={e.type === "Warning" ? "warn" : undefined}>{e.reason}</Badge> },
            { head: "About", cell: (e) => e.involvedObject.name },
            { head: "Message", cell: (e) => e.message },
            { head: "Count", class: "number wide", cell: (e) => e.count },
          ]}
        />
      )}
    </Panel>
  );
}

function Explanation({ view, workload, chosen }: { view: View; workload: Workload; chosen?: string }) {
  const key = keyOf(workload);
  const pods = all(view.pods)
    .filter((pod) => pod.workload === key)
    .sort((a, b) => a.slot - b.slot);
  const props = { view, workload, pods };
  const reasons = useAsk<{ reasons: string[] }>(view.node, `${holon}/why/${key}`, [workload, view.members]).value?.reasons;
  const standIns = workload.slots.filter((slot) => slot.standIn).length;
  const pod = pods.find(({ name }) => name === chosen);
  const detail = useRef<HTMLDivElement>(null);
  useEffect(() => {
    detail.current?.scrollIntoView({ block: "nearest" });
  }, [chosen]);
  return (
    <>
      <Heading title={titleOf(workload)}>
        <Actions {...props} />
      </Heading>
      <dl class="facts">
        <Fact
          name="Ready"
          value={`${new Set(pods.filter((p) => p.ready).map((p) => p.slot)).size} of ${plural(workload.slots.length, "replica")}`}
        >
          {standIns ? `${plural(standIns, "stand-in")} until the homes are back.` : "No stand-ins."}
        </Fact>
        <Fact name="Scheduler" value={workload.scheduler}>
          Decides where the replicas run, in {view.node}'s view.
        </Fact>
        <Fact name="Standbys" value={list(workload.standbys) || "None"}>
          Take over in this order, without an election.
        </Fact>
      </dl>
      <Panel title="Where each replica runs, and why">
        <Slots {...props} />
        {reasons && <Sentences lines={reasons} />}
      </Panel>
      {pod && (
        <div ref={detail}>
          <PodPanel key={pod.name} node={view.node} pod={pod} />
        </div>
      )}
      <Panel title="Pods" aside={<small>Choose one for its log and a terminal.</small>}>
        <Pods view={view} pods={pods} chosen={chosen} />
      </Panel>
      <Events {...props} />
    </>
  );
}

export function Why({ view, route }: PageProps) {
  const workload = view.workloads.get(route.of ?? "");
  if (workload) return <Explanation key={route.of} view={view} workload={workload} chosen={route.pod} />;
  return (
    <>
      <Heading
        title="Why does it run there?"
        lead="Choose a workload to see where each of its replicas runs, and who decided so."
      />
      <Problem text={route.of && `${view.node} knows no workload ${workloadName(route.of)}.`} />
      <Workloads view={view} />
    </>
  );
}
