// What would run where without some nodes. The node's own scheduler answers, and nothing changes.
import { useAsk } from "../api/ask";
import { holon } from "../api/http";
import type { LastBackup } from "../model/data";
import { all, groupBy, isFinished, isLost, localTime, memberNames } from "../model/view";
import type { View } from "../model/view";
import { capital, list, nameOf, plural } from "../model/words";
import type { Tone } from "../model/workloads";
import { Badge, Empty, Fact, Heading, Panel, Problem, Since, Table, linkTo } from "../parts/common";
import type { PageProps } from "../parts/common";
import { UnsavedPaths } from "../parts/unsaved";
import type { Unsaved } from "../parts/unsaved";

interface Fate {
  kind: string;
  namespace: string;
  name: string;
  slot: number;
  from: string;
  to?: string;
  standIn?: boolean;
  why: string;
}
interface LostData {
  namespace: string;
  claim: string;
  node: string;
  path?: string;
  lastGood?: LastBackup;
}
interface VolumeFate {
  namespace: string;
  claim: string;
  state: string;
  from: string;
  why: string;
}
interface WhatIf {
  majorityView: boolean;
  noQuorum?: boolean;
  slots: Fate[];
  /** Absent if the node runs an earlier version. */
  data?: LostData[];
  backupTargets?: string[];
  replicated?: VolumeFate[];
  unsaved?: Unsaved[];
}

const replica = (fate: Fate) => nameOf(fate) + (["DaemonSet", "Pod"].includes(fate.kind) ? "" : ` #${fate.slot}`);

const claimName = ({ namespace, claim }: LostData | VolumeFate) => nameOf({ namespace, name: claim });

function Losses({ view, data }: { view: View; data: LostData[] }) {
  if (data.length === 0) return null;
  return (
    <Panel title="Data that would be lost with their disks">
      <Table
        label="Lost data"
        items={data.toSorted((a, b) => Number(!!a.lastGood) - Number(!!b.lastGood))}
        columns={[
          { head: "Claim", cell: (lost) => <b>{claimName(lost)}</b> },
          { head: "On", cell: (lost) => (lost.path ? `${lost.node}, at ${lost.path}` : lost.node) },
          {
            head: "Lost",
            cell: ({ lastGood }) =>
              lastGood ? (
                <>
                  The changes of the last <Since time={localTime(view, lastGood.time)} />; the rest is at {lastGood.target}
                </>
              ) : (
                <Badge tone="bad">Everything: no backup is left</Badge>
              ),
          },
        ]}
      />
    </Panel>
  );
}

const fateTones: Record<string, Tone> = { "fails over": "good", degraded: "warn" };

function Survivors({ fates }: { fates: VolumeFate[] }) {
  if (fates.length === 0) return null;
  return (
    <Panel title="Replicated volumes">
      <Table
        label="Replicated volumes"
        items={fates}
        columns={[
          { head: "Claim", cell: (fate) => <b>{claimName(fate)}</b> },
          { head: "Primary", cell: (fate) => fate.from },
          { head: "Then", cell: ({ state }) => <Badge tone={fateTones[state] ?? "bad"}>{capital(state)}</Badge> },
          { head: "Why", class: "prose", cell: (fate) => fate.why },
        ]}
      />
    </Panel>
  );
}

function Outcome({ view, majorityView, noQuorum, slots, data, backupTargets, replicated, unsaved }: WhatIf & { view: View }) {
  const gone = data?.filter((lost) => !lost.lastGood);
  const [nowhere, moving] = [slots.filter((fate) => !fate.to), slots.filter((fate) => fate.to)];
  return (
    <>
      <dl class="facts" aria-live="polite">
        <Fact name="Majority" value={majorityView ? "Holds" : "Lost"}>
          {majorityView ? "Pods could move for good." : "Stand-ins would run, but no pod would move for good."}
          {noQuorum && " The voters would have no majority, so pods that run at most once would stop."}
        </Fact>
        <Fact name="Would run elsewhere" value={plural(moving.length, "pod")}>
          {list(moving.map(replica))}
        </Fact>
        <Fact name="Would run nowhere" value={plural(nowhere.length, "pod")}>
          {list(nowhere.map(replica))}
        </Fact>
        {gone && (
          <Fact name="Would be lost for good" value={plural(gone.length, "volume")}>
            {list(gone.map(claimName))}
          </Fact>
        )}
      </dl>
      <Problem
        text={backupTargets && `The backups at ${list(backupTargets)} would be lost too: they are in a directory there.`}
      />
      <Losses view={view} data={data ?? []} />
      <UnsavedPaths title="Lost too, and in no backup" items={unsaved ?? []} />
      <Survivors fates={replicated ?? []} />
      {slots.length > 0 && (
        <Panel title="Pod by pod">
          <Table
            label="Fates"
            items={[...nowhere, ...moving]}
            columns={[
              { head: "Replica", cell: (fate) => <b>{replica(fate)}</b> },
              { head: "Now on", cell: (fate) => fate.from },
              {
                head: "Then",
                cell: ({ to, standIn }) => (
                  <Badge tone={to ? "good" : "bad"}>
                    {to ?? "Nowhere"}
                    {standIn && ", as a stand-in"}
                  </Badge>
                ),
              },
              { head: "Why", class: "prose", cell: (fate) => fate.why },
            ]}
          />
        </Panel>
      )}
    </>
  );
}

export function Rehearsal({ view, route }: PageProps) {
  const away = route.of?.split(",").filter((name) => view.members.has(name)) ?? [];
  const path = away.length ? `${holon}/whatif?${away.map((name) => `lose=${name}`).join("&")}` : undefined;
  const { value, error } = useAsk<WhatIf>(view.node, path, [
    view.workloads,
    view.members,
    view.claims,
    view.backupTargets,
    view.replicated,
  ]);
  const podsOn = groupBy(
    all(view.pods).filter((pod) => !isFinished(pod)),
    (pod) => pod.node ?? "",
  );
  const arriving = groupBy(value?.slots ?? [], (fate) => fate.to ?? "");
  const toggle = (name: string) => {
    const next = away.includes(name) ? away.filter((other) => other !== name) : [...away, name];
    location.replace(linkTo({ page: "whatif", of: next.join() }));
  };
  return (
    <>
      <Heading
        title={away.length ? `What if ${list(away)} failed?` : "What if a node failed?"}
        lead="Click nodes away. This is only a calculation: the cluster is not touched."
      />
      <div class="sea stage" role="group" aria-label="Nodes to lose">
        {memberNames(view).map((name) => (
          <button key={name} aria-pressed={away.includes(name)} onClick={() => toggle(name)}>
            <b>{name}</b>
            <small>
              {away.includes(name) ? "gone" : isLost(view, name) ? "out of reach" : plural(podsOn.get(name)?.length ?? 0, "pod")}
            </small>
            {arriving.has(name) && <span class="copies">+{arriving.get(name)?.length}</span>}
          </button>
        ))}
      </div>
      <Problem text={error} />
      {value && <Outcome view={view} {...value} />}
      {away.length === 0 && (
        <Empty title="Which nodes could you afford to lose?">
          <p>Choose one or more above.</p>
        </Empty>
      )}
    </>
  );
}
