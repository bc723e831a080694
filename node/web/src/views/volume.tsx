// The data of one claim: moving it, backing it up and restoring it.
import { useState } from "preact/hooks";
import { remove } from "../api/actions";
import { useAsk, useTick } from "../api/ask";
import { holon } from "../api/http";
import { backUp, cancelMove, move, movePath, restore, snapshotsPath } from "../api/volumes";
import type { Claim, MadeBackup, Move, VolumeSnapshot } from "../api/volumes";
import { backupFlaw } from "../model/data";
import type { Backup, Volume } from "../model/data";
import { sentence } from "../model/replicated";
import { all, isFinished, isLost, localTime, memberNames } from "../model/view";
import type { Pod, View } from "../model/view";
import { bytes, dayAndClock, duration, list, nameOf, podState, workloadName } from "../model/words";
import { useChanges } from "../parts/changes";
import { Badge, Fact, Heading, Panel, Problem, Since, Table, linkTo } from "../parts/common";
import { Problems } from "../parts/problems";
import { Copies, Health } from "../parts/replicated";

const progressMillis = 2000;

interface Props {
  view: View;
  claim: Claim;
  /** None while the claim has no data, or to a user who may not list volumes. */
  volume?: Volume;
  pods: Pod[];
}

export function LastGood({ view, backup }: { view: View; backup: Backup }) {
  const [flaw, last] = [backupFlaw(backup), backup.lastGood];
  return (
    <>
      {flaw && <Badge tone={flaw.tone}>{flaw.text}</Badge>}{" "}
      {last ? (
        <>
          <Since time={localTime(view, last.time)} /> ago, at {last.target}
        </>
      ) : (
        backup.phase !== "None" && backup.phase !== "Pending" && "No backup"
      )}
    </>
  );
}

const usersOf = (pods: Pod[]) =>
  list([...new Set(pods.filter((pod) => !isFinished(pod)).map((pod) => workloadName(pod.workload)))]);

function moveWords({ phase, from, to, message, doneBytes = 0, totalBytes = 0 }: Move): string {
  return {
    Copying: `Copying to ${to}: ${bytes(doneBytes)} of ${bytes(totalBytes)}.${message ? ` Trying again after: ${message}` : ""}`,
    Stopping: "Stopping the pods.",
    Finishing: "Copying the last changes.",
    Done: `The data has moved from ${from} to ${to}.`,
    Failed: `The data stays on ${from}: ${message ?? ""}`,
  }[phase];
}

function Mover({ view, claim, volume, pods }: Props & { volume: Volume }) {
  const { act } = useChanges();
  const [picked, setPicked] = useState("");
  const [begun, setBegun] = useState<Move>();
  const [following, setFollowing] = useState(false);
  const asked = useAsk<Move>(view.node, movePath(claim, begun?.from ?? volume.node), [
    begun,
    useTick(following && progressMillis),
  ]);
  const latest = asked.value ?? (asked.error ? undefined : begun);
  const underWay = !!latest && latest.phase !== "Done" && latest.phase !== "Failed";
  if (following !== (underWay || (!!begun && !!asked.error))) setFollowing(!following);
  const others = memberNames(view).filter((name) => name !== volume.node && !isLost(view, name));
  const to = others.includes(picked) ? picked : others[0];
  const along = [...new Set(pods.flatMap((pod) => pod.claims ?? []))].filter((name) => name !== claim.name);
  const warning = [
    "No data of the volume is lost: it is copied first.",
    usersOf(pods) &&
      `Then the pods of ${usersOf(pods)} stop for the last changes, and start on ${to ?? ""}. Their logs, and what they have written outside of volumes, are lost.`,
    pods.some(isFinished) && "Finished pods of Jobs that have the volume are removed with their logs.",
    along.length > 0 && `The data in ${list(along)} moves along.`,
  ];
  const begin = (node: string) =>
    act({
      title: `Move ${claim.name} to ${node}`,
      warning: warning.filter(Boolean).join(" "),
      quiet: true,
      run: async () => setBegun(await move(view.node, claim, node)),
    });
  const controls = underWay ? (
    <button onClick={() => act({ title: "Cancel the move", run: () => cancelMove(view.node, claim, latest.from) })}>
      Cancel the move
    </button>
  ) : (
    to && (
      <div class="row">
        <select aria-label="Node to move to" value={to} onChange={(e) => setPicked(e.currentTarget.value)}>
          {others.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
        <button onClick={() => begin(to)}>Move</button>
      </div>
    )
  );
  return (
    <Panel title="Move to another node" aside={controls}>
      <Problem text={begun && asked.error && `${begun.from} does not say how the move goes on: ${asked.error}`} />
      <p class="note" role="status">
        {latest && (begun || underWay) ? moveWords(latest) : to ? "Its pods move with it." : "No other node is in reach."}
      </p>
    </Panel>
  );
}

function Backups({ view, claim, volume, pods }: Props) {
  const { act } = useChanges();
  const [picked, setPicked] = useState("");
  const [round, setRound] = useState(0);
  const [waiting, setWaiting] = useState(false);
  const causes = [round, view.backupTargets, useTick(waiting && progressMillis)];
  const { value, error } = useAsk<{ items: VolumeSnapshot[] }>(view.node, snapshotsPath(claim), causes);
  const timeOf = (s: VolumeSnapshot) => localTime(view, s.status?.backup?.time ?? s.metadata.creationTimestamp);
  const items = (value?.items ?? [])
    .filter((s) => s.spec.source.persistentVolumeClaimName === claim.name)
    .sort((a, b) => timeOf(b) - timeOf(a));
  if (waiting !== items.some((s) => !s.status?.backup && !s.status?.error)) setWaiting(!waiting);
  const targets = all(view.backupTargets).map(({ name }) => name);
  const target = targets.includes(picked) ? picked : (targets[0] ?? "");
  const goBack = (backup: MadeBackup) => {
    const time = localTime(view, backup.time);
    const warning = [
      `The volume gets the files of ${dayAndClock(time)}, and loses all that was written in the ${duration(Date.now() - time)} since.`,
      usersOf(pods) && `The pods of ${usersOf(pods)} stop until that is done.`,
      `The present files stay on ${volume?.node ?? "their node"} as an unused volume, which 'holon volume undelete --from' brings back.`,
    ];
    act({
      title: `Restore ${claim.name}`,
      warning: warning.filter(Boolean).join(" "),
      run: () => restore(view.node, claim, backup),
    });
  };
  const ask = async () => {
    await backUp(view.node, claim, target);
    setRound(round + 1);
  };
  const none = targets.length === 0 && view.status.size > 0; // a user with rights in one namespace sees no targets
  const controls = !none && (
    <div class="row">
      {targets.length > 1 && (
        <select aria-label="Target" value={target} onChange={(e) => setPicked(e.currentTarget.value)}>
          {targets.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      )}
      <button onClick={() => act({ title: `Back up ${claim.name}`, quiet: true, run: ask })}>Back up now</button>
    </div>
  );
  return (
    <Panel title="Backups" aside={controls}>
      <Problem text={error} />
      {none && (
        <p class="note">
          The cluster has no place for backups. <code class="value">holon backup to URL</code> sets one up, and prints its
          password.
        </p>
      )}
      {!none && value && items.length === 0 && <p class="note">None yet.</p>}
      {items.length > 0 && (
        <Table
          label="Backups"
          items={items}
          step={8}
          columns={[
            { head: "Made", cell: (s) => dayAndClock(timeOf(s)) },
            { head: "Target", cell: (s) => s.status?.backup?.target ?? s.spec.volumeSnapshotClassName },
            {
              head: "State",
              cell: ({ status }) => (
                <>
                  {status?.error ? (
                    <Badge tone="bad">Failed</Badge>
                  ) : status?.backup ? (
                    <Badge tone="good">Complete</Badge>
                  ) : (
                    <Badge>Under way</Badge>
                  )}{" "}
                  <small>{status?.error?.message ?? status?.waiting}</small>
                </>
              ),
            },
            { head: "Size", class: "number", cell: ({ status }) => status?.backup && bytes(status.backup.bytes) },
            {
              head: "Action",
              class: "number",
              cell: ({ status: { backup } = {} }) => backup && <button onClick={() => goBack(backup)}>Restore</button>,
            },
          ]}
        />
      )}
    </Panel>
  );
}

function deletionWords({ volume, pods }: Props): string {
  const fate = !volume
    ? "Whatever data it has may be removed at once."
    : volume.keepSeconds
      ? `Its data stays on ${volume.node} for ${duration(1000 * volume.keepSeconds)}, in which 'holon volume undelete' brings it back. Then it is lost.`
      : `Its data on ${volume.node} may be removed at once, and is then lost.`;
  const backups = volume?.backup?.lastGood ? " Its backups stay." : volume ? " It has no backup." : "";
  return fate + backups + (usersOf(pods) && ` ${usersOf(pods)} cannot start on it again.`);
}

export function VolumePage({ view, of }: { view: View; of: string }) {
  const { act } = useChanges();
  const [claim, replicated] = [view.claims.get(of), view.replicated.get(of)];
  const pods = all(view.pods).filter((pod) => pod.namespace === claim?.namespace && pod.claims?.includes(claim.name));
  const causes = [claim, view.backupTargets, view.members, pods.map((pod) => [pod.name, pod.ready]).join()];
  const volumes = useAsk<{ items: Volume[] }>(view.node, claim && `${holon}/volumes`, causes);
  if (!claim) return <Heading title="Storage" lead={`${view.node} knows no claim ${of}.`} />;
  const volume = volumes.value?.items.find((v) => v.backup && v.namespace === claim.namespace && v.claim === claim.name);
  const props = { view, claim, volume, pods };
  const erase = async () => {
    await remove(view.node, { ...claim, resource: "persistentvolumeclaims" });
    location.hash = linkTo({ page: "storage" });
  };
  const about = all(view.problems).filter(
    ({ object: o }) => o?.kind === "PersistentVolumeClaim" && o.namespace === claim.namespace && o.name === claim.name,
  );
  return (
    <>
      <Heading title={`Volume ${nameOf(claim)}`}>
        <a class="button" href={linkTo({ page: "yaml", of: `persistentvolumeclaims/${of}` })}>
          YAML
        </a>
        <button class="danger" onClick={() => act({ title: `Delete ${claim.name}`, warning: deletionWords(props), run: erase })}>
          Delete
        </button>
      </Heading>
      <Problems view={view} problems={about} />
      <Problem text={volumes.error} />
      <dl class="facts">
        {replicated && (
          <Fact name="Health" value={<Health volume={replicated} />}>
            {about.length === 0 && replicated.why
              ? sentence(replicated.why)
              : `${replicated.copiesInStep} of ${replicated.copiesWanted} copies in step, ${bytes(replicated.sizeBytes)} each`}
          </Fact>
        )}
        <Fact
          name={replicated ? "Primary" : "Node"}
          value={replicated?.copies[0]?.node ?? volume?.node ?? (volumes.value ? "None yet" : "Unknown")}
        >
          {volume && `${volume.bytes >= 0 ? `${bytes(volume.bytes)}, ` : ""}${volume.state}`}
        </Fact>
        <Fact name="Used by" value={usersOf(pods) || "Nothing"}>
          {pods.slice(0, 3).map((pod) => (
            <p key={pod.name}>
              <a href={linkTo({ page: "workloads", of: pod.workload })}>{pod.name}</a>: {podState(pod)}
            </p>
          ))}
        </Fact>
        <Fact name="Last good backup" value={volume?.backup ? <LastGood view={view} backup={volume.backup} /> : "Unknown"} />
      </dl>
      {replicated && <Copies view={view} volume={replicated} />}
      <Backups {...props} />
      {volume && replicated?.copies[0]?.state !== "Away" && <Mover {...props} volume={volume} />}
    </>
  );
}
