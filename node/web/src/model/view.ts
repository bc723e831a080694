// What one node believes, as GET /apis/holon.dev/v1/view tells it. See the Go package node/api/view.

export interface Ref {
  kind: string;
  resource: string;
  namespace?: string;
  name: string;
}
export interface Named {
  namespace: string;
  name: string;
  labels?: Record<string, string> | null;
}
export interface Status {
  cluster: string;
  majorityView: boolean;
  counted: number;
  reached: number;
  records: number;
  sentences: string[];
  /** The sentences that no problem repeats. */
  notes?: string[];
  /** There are voters, and no majority of them is in reach. */
  noQuorum?: boolean;
}
export interface Member {
  name: string;
  state: "alive" | "suspect" | "unreachable";
  lastHeard?: string;
  server?: string;
  cpuMillis: number;
  memoryBytes: number;
  voter?: boolean;
  /** It runs no pods, and is a member in order to vote. */
  witness?: boolean;
  /** Why it cannot serve replicated volumes. */
  noReplicas?: string;
}
/** A pod holds the lease of its slot. */
export interface Fence {
  node: string;
  fence: string;
}
export interface Slot {
  index: number;
  home?: string;
  standIn?: string;
  reasons?: string[];
}
export interface Workload extends Ref {
  scheduler: string;
  standbys: string[];
  slots: Slot[];
}
export interface Pod extends Named {
  workload: string;
  slot: number;
  node?: string;
  phase: string;
  ready: boolean;
  reason?: string;
  message?: string;
  restarts: number;
  cpuMillis: number;
  memoryBytes: number;
  containers: string[];
  started?: string;
  lastHeard?: string;
  hostIP?: string;
  hostPorts?: { address?: string; port: number; target: number; protocol: string }[];
  claims?: string[];
  lastExit?: { container: string; code: number; reason?: string; time?: string };
}
export interface Job extends Named {
  cronJob?: string;
  state: string;
  message?: string;
  succeeded: number;
  failed: number;
  created: string;
  ended?: string;
}
export interface CronJob extends Named {
  schedule: string;
  suspended?: boolean;
  lastScheduled?: string;
  lastSucceeded?: string;
}
export interface Problem {
  id: string;
  severity: "critical" | "warning" | "notice";
  reason: string;
  object?: Ref;
  summary: string;
  cause?: string;
  next?: string;
  command?: string;
  since?: string;
  causedBy?: string;
}
interface Balanced {
  loadBalancer?: { ingress?: { ip?: string; hostname?: string }[] };
}
export interface Version {
  value?: unknown;
  node: string;
}
export interface Conflict extends Ref {
  field: string;
  winner: Version;
  losers: Version[];
}
export interface Edit extends Ref {
  action: "created" | "changed" | "deleted";
  field?: string;
  value?: string;
  write: string;
  node?: string;
  seen: string;
}
export interface Span {
  node: string;
  workload?: Ref;
  slot?: number;
  from: string;
  until?: string;
}
export interface Service extends Named {
  spec: {
    type?: string;
    clusterIP?: string;
    externalName?: string;
    externalIPs?: string[];
    selector?: Record<string, string>;
    ports?: { port: number; protocol?: string; nodePort?: number; name?: string }[];
  };
  status?: Balanced;
}
export interface EndpointSlice extends Named {
  ports?: unknown[];
  endpoints?: { addresses: string[]; nodeName?: string; conditions?: { ready?: boolean }; targetRef?: { name: string } }[];
}
export interface Ingress extends Named {
  status?: Balanced;
  spec: {
    defaultBackend?: { service?: { name: string } };
    tls?: { hosts?: string[] }[];
    rules?: { host?: string; http?: { paths: { path?: string; backend: { service?: { name: string } } }[] } }[];
  };
}
export interface AddressPool extends Named {
  status?: { addresses?: { address: string; node?: string; message: string; services?: string[] }[] };
}
export interface Snapshot extends Named {
  status?: { copies?: { node: string; state: string; bytes?: number }[] };
}
export interface BackupTarget {
  name: string;
  troubled: number;
  troubles?: { namespace?: string; claim?: string; phase: string; message?: string }[];
}
export interface Replica {
  node: string;
  state: string;
  lagBytes?: number;
  percent?: number;
  takesOver?: boolean;
  written?: string;
  differs?: number[];
  problem?: string;
}
export interface Replicated {
  namespace: string;
  claim: string;
  sizeBytes: number;
  health: string;
  why?: string;
  copiesWanted: number;
  copiesInStep: number;
  mode: string;
  failover: string;
  /** The primary first, also while it is away. */
  copies: Replica[];
}

interface Entries {
  status: Status;
  members: Member;
  workloads: Workload;
  pods: Pod;
  fences: Fence;
  jobs: Job;
  cronJobs: CronJob;
  problems: Problem;
  conflicts: Conflict;
  edits: Edit;
  spans: Span;
  services: Service;
  endpointSlices: EndpointSlice;
  ingresses: Ingress;
  addressPools: AddressPool;
  claims: Named;
  replicated: Replicated;
  snapshots: Snapshot;
  backupTargets: BackupTarget;
  hub: { sites: number; releases: number };
}

type Sections = { [S in keyof Entries]: ReadonlyMap<string, Entries[S]> };

/** A view never changes. Sections and entries that a frame does not touch keep their identity. */
export interface View extends Sections {
  node: string;
  /** How many milliseconds the node's clock is ahead of the browser's. */
  skew: number;
}

export interface Frame {
  answeredBy: string;
  time: string;
  sections: { [S in keyof Entries]?: Record<string, Entries[S] | null> };
}

const none = new Map<string, never>();
const empty: Sections = {
  status: none,
  members: none,
  workloads: none,
  pods: none,
  fences: none,
  jobs: none,
  cronJobs: none,
  problems: none,
  conflicts: none,
  edits: none,
  spans: none,
  services: none,
  endpointSlices: none,
  ingresses: none,
  addressPools: none,
  claims: none,
  replicated: none,
  snapshots: none,
  backupTargets: none,
  hub: none,
};

export function applyFrame(before: View | undefined, frame: Frame, now: number): View {
  const view = { ...(before ?? { ...empty, node: frame.answeredBy, skew: Date.parse(frame.time) - now }) };
  for (const [name, changes] of Object.entries(frame.sections)) {
    const section = new Map<string, unknown>(view[name as keyof Sections]);
    for (const [key, entry] of Object.entries<unknown>(changes)) {
      if (entry === null) section.delete(key);
      else section.set(key, entry);
    }
    Object.assign(view, { [name]: section });
  }
  return view;
}

export const all = <T>(section: ReadonlyMap<string, T>): T[] => [...section.values()];
export const keyOf = (ref: Ref) => `${ref.resource}/${ref.namespace ?? ""}/${ref.name}`;
export function parseKey(key: string): Omit<Ref, "kind"> {
  const [resource = "", namespace, name = ""] = key.split("/");
  return { resource, namespace, name };
}
export const statusOf = (view: View) => view.status.get("cluster");
/** Absent if the cluster is no hub, or the user may not list sites. */
export const hubOf = (view: View) => view.hub.get("cluster");
export const isLost = (view: View, node = "") => view.members.get(node)?.state === "unreachable";
export const isFinished = (pod: Pod) => pod.phase === "Succeeded" || pod.phase === "Failed";

/** A time that a node tells, by the browser's clock. */
export const localTime = (view: View, time: string) => Date.parse(time) - view.skew;

const collator = new Intl.Collator("en", { numeric: true });
/** Sorts n2 before n10. */
export const naturally = (a: string, b: string) => collator.compare(a, b);
export const memberNames = (view: View) => [...view.members.keys()].sort(naturally);

export function groupBy<T>(items: Iterable<T>, key: (item: T) => string): Map<string, [T, ...T[]]> {
  const groups = new Map<string, [T, ...T[]]>();
  for (const item of items) {
    const group = groups.get(key(item));
    if (group) group.push(item);
    else groups.set(key(item), [item]);
  }
  return groups;
}
