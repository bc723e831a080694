// What nodes and workloads really use, as GET /apis/holon.dev/v1/usage tells it.
import { bytes, cores } from "./words";

export interface Amounts {
  cpuMillis: number;
  memoryBytes: number;
  diskBytes?: number;
}
/** The use during some seconds from a time on. */
export interface Point extends Amounts {
  time: string;
  seconds: number;
}
export interface NodeUse extends Amounts {
  name: string;
  cpuTotalMillis?: number;
  memoryTotalBytes?: number;
  diskTotalBytes?: number;
  points?: Point[];
}
export interface WorkloadUse extends Amounts {
  key: string;
  points?: Point[];
}
export interface Usage {
  time: string;
  missing?: string[];
  nodes: NodeUse[];
  workloads: WorkloadUse[];
}
export interface Use {
  /** By the clock of the node that has answered. */
  time: number;
  missing: string[];
  nodes: ReadonlyMap<string, NodeUse>;
  workloads: ReadonlyMap<string, WorkloadUse>;
}

export const indexed = ({ time, missing = [], nodes, workloads }: Usage): Use => ({
  time: Date.parse(time),
  missing,
  nodes: new Map(nodes.map((n) => [n.name, n])),
  workloads: new Map(workloads.map((w) => [w.key, w])),
});

export const cpu = { name: "CPU", field: "cpuMillis", total: "cpuTotalMillis", spell: cores, least: 10 } as const;
export const memory = { name: "Memory", field: "memoryBytes", total: "memoryTotalBytes", spell: bytes, least: 1 << 20 } as const;
export const disk = { name: "Disk", field: "diskBytes", total: "diskTotalBytes", spell: bytes, least: 1 << 20 } as const;
export const measures = [cpu, memory, disk];
export type Measure = (typeof measures)[number];

export const percent = (used: number, total: number) => `${Math.round((100 * used) / total)}%`;

/** Those of a node's measures whose total is known. */
export const gaugesOf = (node: NodeUse) =>
  measures.flatMap((m) => (node[m.total] ? { name: m.name, used: node[m.field] ?? 0, total: node[m.total] ?? 0 } : []));

export interface Dot {
  time: number;
  value: number;
}

/** The points since a time as unbroken runs of dots. Nothing is drawn for a time of which nothing is known. */
export function runsOf(points: Point[], field: keyof Amounts, since: number): Dot[][] {
  const runs: Dot[][] = [];
  let end = -Infinity;
  for (const point of points) {
    const time = Date.parse(point.time);
    if (time < since) continue;
    if (time > end + 1000 * point.seconds) runs.push([]); // one missed sample is no gap
    runs.at(-1)?.push({ time, value: point[field] ?? 0 });
    end = time + 1000 * point.seconds;
  }
  return runs;
}

/** A round number above a value, for the top of a graph. */
export function ceiling(value: number, { least, field }: Measure): number {
  const wanted = Math.max(1.1 * value, least);
  if (field !== "cpuMillis") return 2 ** Math.ceil(Math.log2(wanted));
  const power = 10 ** Math.floor(Math.log10(wanted));
  return power * ([1, 2, 5].find((step) => step * power >= wanted) ?? 10);
}
