// The changes that the console can make, with the same requests as the command line.
import { locate } from "../model/field";
import type { Conflict, Ref } from "../model/view";
import { call, holon } from "./http";

export function pathOf({ resource, namespace, name }: Omit<Ref, "kind">): string {
  const [plural = "", ...rest] = resource.split(".");
  const group = rest.join(".");
  const base = group ? `/apis/${group}/${group === "autoscaling" ? "v2" : "v1"}` : "/api/v1";
  return [base, namespace && `namespaces/${encodeURIComponent(namespace)}`, plural, encodeURIComponent(name)]
    .filter(Boolean)
    .join("/");
}

const patch = (node: string, path: string, type: string, body: unknown) =>
  call(node, path, { method: "PATCH", type: `application/${type}-patch+json`, body });

export const canScale = (ref: Ref) => ["Deployment", "StatefulSet", "ReplicaSet", "ReplicationController"].includes(ref.kind);
export const canRoll = (ref: Ref) => ["Deployment", "StatefulSet", "DaemonSet"].includes(ref.kind);

export const scale = (node: string, ref: Ref, replicas: number) =>
  patch(node, `${pathOf(ref)}/scale`, "merge", { spec: { replicas } });

async function unpaused(node: string, ref: Ref) {
  const object = await call<{ metadata: { uid: string }; spec: { paused?: boolean } }>(node, pathOf(ref));
  if (object.spec.paused) throw new Error(`the rollout of ${ref.name} is paused; run 'holon rollout resume' first`);
  return object;
}

export async function restart(node: string, ref: Ref) {
  await unpaused(node, ref);
  const annotations = { "kubectl.kubernetes.io/restartedAt": new Date().toISOString() };
  await patch(node, pathOf(ref), "merge", { spec: { template: { metadata: { annotations } } } });
}

/** A ReplicaSet or a ControllerRevision. */
interface Revision {
  metadata: { ownerReferences?: { uid: string }[]; annotations?: Record<string, string> };
  spec?: { template: { metadata: { labels: Record<string, string> } } };
  revision?: number;
  data?: unknown;
}

export async function undo(node: string, ref: Ref) {
  const { uid } = (await unpaused(node, ref)).metadata;
  const resource = ref.kind === "Deployment" ? "replicasets.apps" : "controllerrevisions.apps";
  const { items } = await call<{ items: Revision[] }>(node, pathOf({ resource, namespace: ref.namespace, name: "" }));
  const number = (r: Revision) => r.revision ?? Number(r.metadata.annotations?.["deployment.kubernetes.io/revision"]);
  const previous = items
    .filter((r) => r.metadata.ownerReferences?.some((owner) => owner.uid === uid))
    .sort((a, b) => number(a) - number(b))
    .at(-2);
  if (!previous) throw new Error(`${ref.name} has no earlier revision to roll back to`);
  if (!previous.spec) return patch(node, pathOf(ref), "strategic-merge", previous.data);
  delete previous.spec.template.metadata.labels["pod-template-hash"];
  return patch(node, pathOf(ref), "json", [{ op: "replace", path: "/spec/template", value: previous.spec.template }]);
}

/** Takes a loser, by its index, or without one keeps the winner. */
export function settle(node: string, { resource, namespace = "-", name, field }: Conflict, loser?: number) {
  return call(node, `${holon}/conflicts/${resource}/${namespace}/${encodeURIComponent(name)}`, {
    method: "POST",
    body: { field, loser },
  });
}

/** Settles a conflict with a third value. */
export async function overwrite(node: string, conflict: Conflict, value: unknown) {
  const object = await call(node, pathOf(conflict));
  const place = locate(object, conflict.field);
  if (!place) throw new Error(`${conflict.field} is no longer part of the object: apply a manifest that has it`);
  // The same value again would be no write, and so settle nothing.
  if (JSON.stringify(place.parent[place.key]) === JSON.stringify(value)) return settle(node, conflict);
  place.parent[place.key] = value;
  return call(node, pathOf(conflict), { method: "PUT", body: object });
}

export const remove = (node: string, ref: Omit<Ref, "kind">) =>
  call(node, pathOf(ref), {
    method: "DELETE",
    body: { apiVersion: "v1", kind: "DeleteOptions", propagationPolicy: "Background" },
  });

export const suspend = (node: string, ref: Ref, on: boolean) => patch(node, pathOf(ref), "merge", { spec: { suspend: on } });

export const hold = (node: string, ref: Omit<Ref, "kind">, on: boolean) =>
  patch(node, pathOf(ref), "merge", { spec: { hold: on } });

/** Makes a Job of a CronJob, as `kubectl create job --from` does. */
export async function runNow(node: string, ref: Ref) {
  const cron = await call<{ metadata: { uid: string }; spec: { jobTemplate: { metadata?: object } } }>(node, pathOf(ref));
  const [apiVersion, template] = ["batch/v1", cron.spec.jobTemplate];
  const ownerReferences = [{ apiVersion, kind: ref.kind, name: ref.name, uid: cron.metadata.uid, controller: true }];
  const metadata = { ...template.metadata, name: `${ref.name}-${Date.now().toString(36)}`, ownerReferences };
  const path = pathOf({ resource: "jobs.batch", namespace: ref.namespace, name: "" });
  return call(node, path, { method: "POST", body: { ...template, apiVersion, kind: "Job", metadata } });
}
