// The paths of hosts that pods use and that backups leave out.
import { nameOf } from "../model/words";
import { Panel, Table } from "./common";

export interface Unsaved {
  namespace: string;
  node: string;
  path: string;
  claim?: string;
  pod?: string;
}

const why = ({ namespace, claim, pod }: Unsaved) =>
  claim
    ? `It is a library, and its claim ${nameOf({ namespace, name: claim })} is excluded.`
    : `Pod ${nameOf({ namespace, name: pod ?? "" })} mounts it as a hostPath, without a claim.`;

export function UnsavedPaths({ title, items }: { title: string; items: Unsaved[] }) {
  if (items.length === 0) return null;
  return (
    <Panel title={title}>
      <Table
        label={title}
        items={items}
        columns={[
          { head: "Path", class: "third", cell: (u) => <b>{u.path}</b> },
          { head: "Node", class: "tenth", cell: (u) => u.node },
          { head: "Why", class: "prose", cell: why },
        ]}
      />
    </Panel>
  );
}
