// @kubernetes/client-node, unchanged, against one node: node dist/client.js NODE.
// KUBECONFIG names the testnet. Each step fails with what it saw instead.
import assert from "node:assert/strict";
import { PassThrough, Readable } from "node:stream";
import { text } from "node:stream/consumers";
import * as k8s from "@kubernetes/client-node";

const namespace = "node";
const labels = { app: "node" };
const program = "echo begun; trap 'exit 0' TERM; while :; do sleep 1; done";
const deployment: k8s.V1Deployment = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "node", namespace },
  spec: {
    replicas: 2,
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        terminationGracePeriodSeconds: 1,
        containers: [{ name: "c", image: "busybox", command: ["sh", "-c", program] }],
      },
    },
  },
};

const isReady = (pod: k8s.V1Pod): boolean =>
  pod.status?.conditions?.some((c) => c.type === "Ready" && c.status === "True") ?? false;

/** Waits until an informer has shown as many ready pods as are wanted, and names them. */
async function readyPods(config: k8s.KubeConfig, core: k8s.CoreV1Api, wanted: number): Promise<string[]> {
  const informer = k8s.makeInformer(
    config,
    `/api/v1/namespaces/${namespace}/pods`,
    () => core.listNamespacedPod({ namespace }),
  );
  const ready = new Set<string>();
  await new Promise<void>((resolve, reject) => {
    const look = (pod: k8s.V1Pod): void => {
      if (isReady(pod)) ready.add(pod.metadata?.name ?? "");
      if (ready.size === wanted) resolve();
    };
    informer.on("add", look);
    informer.on("update", look);
    informer.on("error", reject);
    informer.start().catch(reject);
  });
  await informer.stop();
  return [...ready].sort();
}

/** Runs a command in a pod and returns what it printed and how it ended. */
async function run(config: k8s.KubeConfig, pod: string, command: string[], input: string): Promise<[string, k8s.V1Status]> {
  const out = new PassThrough();
  const printed = text(out);
  const status = await new Promise<k8s.V1Status>((resolve, reject) => {
    new k8s.Exec(config)
      .exec(namespace, pod, "c", command, out, null, input === "" ? null : Readable.from([input]), false, resolve)
      .catch(reject);
  });
  out.end();
  return [await printed, status];
}

async function main(node: string): Promise<void> {
  const config = new k8s.KubeConfig();
  config.loadFromDefault();
  config.setCurrentContext(node);
  const core = config.makeApiClient(k8s.CoreV1Api);
  const objects = k8s.KubernetesObjectApi.makeApiClient(config);

  assert.equal((await config.makeApiClient(k8s.VersionApi).getCode()).major, "1");
  await core.createNamespace({ body: { metadata: { name: namespace } } });
  await objects.create(deployment);
  const pods = await readyPods(config, core, 2);

  const pod = pods[0] ?? "";
  assert.equal(await core.readNamespacedPodLog({ name: pod, namespace, tailLines: 1 }), "begun\n");
  const [said, ended] = await run(config, pod, ["echo", "hello"], "");
  assert.deepEqual([said, ended.status], ["hello\n", "Success"]);
  const [, failed] = await run(config, pod, ["sh", "-c", "exit 3"], "");
  assert.equal(failed.details?.causes?.find((c) => c.reason === "ExitCode")?.message, "3");

  const scaled = await objects.patch(
    { ...deployment, spec: { replicas: 1 } } as k8s.KubernetesObject, undefined, undefined, "node", true, k8s.PatchStrategy.ServerSideApply,
  ) as k8s.V1Deployment;
  assert.equal(scaled.spec?.replicas, 1);

  // Nothing is there of a kind that holon has not, and who looks for it goes on.
  assert.deepEqual((await core.listResourceQuotaForAllNamespaces()).items, []);
  await core.deleteNamespace({ name: namespace });
  console.log("@kubernetes/client-node did all on", node);
}

await main(process.argv[2] ?? "");
process.exit(0); // an informer leaves a connection that would wait for a minute
