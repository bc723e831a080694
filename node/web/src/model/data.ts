// Which nodes have which data.
import { all, isLost, memberNames, naturally } from "./view";
import type { View } from "./view";
import { nameOf } from "./words";

export interface Volume {
  node: string;
  volume: string;
  state: string;
  namespace?: string;
  claim?: string;
  bytes: number;
}
export interface Image {
  id: string;
  names: string[] | null;
  size: number;
  nodes: string[];
}
export interface Holding {
  kind: string;
  name: string;
  nodes: string[];
  bytes?: number;
  advice: string;
}

/** What has the fewest copies comes first. */
export function holdings(view: View, volumes: Volume[], images: Image[]): Holding[] {
  const found: Holding[] = [
    ...volumes.map((v) => ({
      kind: "Volume",
      name: nameOf({ namespace: v.namespace, name: v.claim ?? v.volume }) + (v.state === "bound" ? "" : ` (${v.state})`),
      nodes: v.state === "lost" ? [] : [v.node],
      bytes: v.bytes < 0 ? undefined : v.bytes,
      advice: "Volumes are not replicated: back it up.",
    })),
    ...all(view.snapshots).map(({ name, status }) => {
      const kept = status?.copies?.filter((copy) => copy.state === "Kept") ?? [];
      return {
        kind: "Snapshot",
        name,
        nodes: kept.map((copy) => copy.node),
        bytes: kept[0]?.bytes,
        advice: "'holon snapshot save FILE --of NAME' saves a copy.",
      };
    }),
    ...images.map(({ id, names, nodes, size }) => ({
      kind: "Image",
      name: names?.[0] ?? id,
      nodes,
      bytes: size,
      advice: "'holon image load --all' puts it on every node.",
    })),
  ];
  const inReach = memberNames(view).filter((node) => !isLost(view, node));
  if (inReach.length)
    found.push({
      kind: "State",
      name: "All objects of the API",
      nodes: inReach,
      advice: "Add a node, or use 'holon snapshot save'.",
    });
  return found.sort((a, b) => a.nodes.length - b.nodes.length || naturally(b.kind, a.kind) || naturally(a.name, b.name));
}
