// A server that shows the built console a cluster of any size, and names that a real node would refuse.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { basename, extname } from "node:path";

const types: Record<string, string> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
  ".woff2": "font/woff2",
};
const replicas = 50;
const heartbeatMillis = 10_000;
const range = (length: number) => Array.from({ length }, (_, i) => i);

export class Mock {
  private readonly streams = new Set<ServerResponse>();
  private readonly server = createServer(({ url = "/" }, response) => {
    const file = basename(url) || "index.html";
    const type = types[extname(file)];
    if (type) {
      response
        .writeHead(200, { "Content-Type": type, "Content-Encoding": "gzip" })
        .end(readFileSync(`../../node/web/dist/${file}.gz`));
    } else if (url.includes("/nodes/-/") && file === "view?watch=1") {
      this.streams.add(response);
      // Without it the page connects again after 25 s, and loses what a test has sent.
      const heartbeat = setInterval(() => response.write("\n"), heartbeatMillis);
      response.on("close", () => clearInterval(heartbeat));
      this.cut(0);
    } else {
      response.writeHead(file === "session" ? 200 : 502).end("{}");
    }
  });

  constructor(
    private readonly nodes: number,
    private readonly pods: number,
  ) {}

  async start(): Promise<string> {
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}/`;
  }

  stop() {
    this.server.close().closeAllConnections();
  }

  send(sections: object) {
    for (const stream of this.streams) stream.write(`${JSON.stringify({ answeredBy: "n1", time: new Date(), sections })}\n`);
  }

  pod(i: number) {
    const app = Math.floor(i / replicas);
    return {
      namespace: "default",
      name: `app${app}-${i}`,
      workload: `deployments.apps/default/app${app}`,
      slot: i % replicas,
      node: `n${1 + (i % this.nodes)}`,
      phase: "Running",
      ready: true,
      restarts: 0,
      cpuMillis: 10 << (app % 7),
      memoryBytes: 2 ** (24 + (app % 5)),
      containers: ["app"],
    };
  }

  /** Sends the whole cluster, with the last nodes out of reach and stand-ins for their pods. */
  cut(lost: number) {
    const reached = this.nodes - lost;
    const standIn = (i: number) => (i % this.nodes < reached ? undefined : `n${1 + (i % reached)}`);
    const members = range(this.nodes).map((i) => ({
      name: `n${i + 1}`,
      ...(i < reached ? { state: "alive" } : { state: "unreachable", lastHeard: new Date() }),
    }));
    const pods = range(this.pods).flatMap((i) => {
      const [pod, node] = [this.pod(i), standIn(i)];
      return node
        ? [
            { ...pod, ready: false, reason: "NodeUnreachable" },
            { ...pod, node, name: `${pod.name}-s` },
          ]
        : [pod];
    });
    const workloads = range(this.pods / replicas).map((app) => ({
      kind: "Deployment",
      resource: "deployments.apps",
      namespace: "default",
      name: `app${app}`,
      scheduler: "n1",
      standbys: [],
      slots: range(replicas).map((index) => ({
        index,
        home: this.pod(app * replicas + index).node,
        standIn: standIn(app * replicas + index),
      })),
    }));
    const byName = (items: { name: string }[], prefix = "") =>
      Object.fromEntries(items.map((item) => [prefix + item.name, item]));
    this.send({
      status: { cluster: { majorityView: reached > lost, counted: this.nodes, reached, sentences: [] } },
      members: byName(members),
      pods: byName(pods),
      workloads: byName(workloads, "deployments.apps/default/"),
    });
  }
}
