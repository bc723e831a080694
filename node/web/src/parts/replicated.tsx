// Replicated volumes and their copies.
import { promote } from "../api/volumes";
import {
  claimOf,
  copyTone,
  healthName,
  healthTone,
  lagOf,
  mayPromote,
  promotionWords,
  remarkOn,
  replicatedOf,
  sentence,
} from "../model/replicated";
import type { Replica, Replicated, View } from "../model/view";
import { bytes } from "../model/words";
import { useChanges } from "./changes";
import { Badge, Panel, Table, linkTo } from "./common";

export const Health = ({ volume }: { volume: Replicated }) => <Badge tone={healthTone(volume)}>{healthName(volume)}</Badge>;

export function ReplicatedVolumes({ view }: { view: View }) {
  if (view.replicated.size === 0) return null;
  return (
    <Panel title="Replicated volumes">
      <Table
        label="Replicated volumes"
        items={replicatedOf(view)}
        rowKey={claimOf}
        columns={[
          {
            head: "Claim",
            cell: (v) => (
              <a href={linkTo({ page: "storage", of: `${v.namespace}/${v.claim}` })}>
                <b>{claimOf(v)}</b>
              </a>
            ),
          },
          {
            head: "Health",
            class: "half",
            cell: (v) => (
              <>
                <Health volume={v} />
                {v.why && (
                  <p>
                    <small>{sentence(v.why)}</small>
                  </p>
                )}
              </>
            ),
          },
          {
            head: "Copies",
            class: "third",
            cell: (v) =>
              v.copies.map((copy) => (
                <p key={copy.node} class="replica">
                  {copy.node} <Badge tone={copyTone(copy)}>{copy.state}</Badge> <small>{lagOf(view, copy)}</small>
                </p>
              )),
          },
          { head: "Limit", class: "number", cell: (v) => bytes(v.sizeBytes) },
        ]}
      />
    </Panel>
  );
}

export function Copies({ view, volume }: { view: View; volume: Replicated }) {
  const { act } = useChanges();
  const claim = { namespace: volume.namespace, name: volume.claim };
  // Only the node with the copy knows what it lacks, so a dry run comes first.
  const begin = (node: string) =>
    act({
      title: `Ask what promoting ${node} would lose`,
      quiet: true,
      run: async () => {
        const plan = await promote(view.node, claim, { node, dryRun: true });
        act({
          title: `Promote the copy of ${claim.name} on ${node}`,
          warning: promotionWords(view, plan),
          quiet: true,
          run: () => promote(view.node, claim, { node, force: !plan.safe }),
        });
      },
    });
  const promotes = volume.copies.some((copy) => mayPromote(volume, copy));
  return (
    <Panel title="Copies" aside={<small>{`Mode ${volume.mode}, failover ${volume.failover}`}</small>}>
      <Table
        label="Copies"
        items={volume.copies}
        columns={[
          { head: "Node", cell: (copy) => <b>{copy.node}</b> },
          { head: "State", cell: (copy) => <Badge tone={copyTone(copy)}>{copy.state}</Badge> },
          { head: "Lag", cell: (copy) => lagOf(view, copy) || (copyTone(copy) === "good" && copy.state !== "Primary" && "None") },
          { head: "Remark", class: "half", cell: (copy) => remarkOn(copy) || false },
          ...(promotes
            ? [
                {
                  head: "Action",
                  class: "number",
                  cell: (copy: Replica) => mayPromote(volume, copy) && <button onClick={() => begin(copy.node)}>Promote</button>,
                },
              ]
            : []),
        ]}
      />
    </Panel>
  );
}
