// The ways into a workload from outside the cluster.
import { entrancesOf } from "./services";
import { all, isFinished, isLost } from "./view";
import type { Pod, Service, View } from "./view";

export interface Way {
  kind: "Ingress" | "LoadBalancer" | "External IP" | "Node port" | "Host port";
  text: string;
  /** None if a browser cannot open it. */
  url?: string;
}

/** Nothing says what a port speaks, so any TCP port is tried as a web page. */
function way(kind: Way["kind"], address: string, port: number, target: unknown, protocol = "TCP"): Way {
  const text = `${address.includes(":") ? `[${address}]` : address}:${port}`;
  if (protocol !== "TCP") return { kind, text: `${text}/${protocol}` };
  const secure = [port, target].some((p) => p === 443 || p === 8443 || p === "https");
  return { kind, text, url: /^[a-z0-9.:-]+$/i.test(address) ? `${secure ? "https" : "http"}://${text}/` : undefined };
}

export const selects = ({ namespace, spec: { selector = {} } }: Service, pod: Pod) =>
  pod.namespace === namespace &&
  Object.keys(selector).length > 0 &&
  Object.entries(selector).every(([name, value]) => pod.labels?.[name] === value);

/** A node with a ready pod answers at a node port whatever the traffic policy is. */
function someNode(view: View, pods: Pod[]): string {
  const server = view.members.get(view.node)?.server ?? "";
  return pods.find((pod) => pod.ready)?.hostIP ?? /^https:\/\/\[?(.*?)\]?:\d+$/.exec(server)?.[1] ?? "any node";
}

export function waysOfService(view: View, service: Service, pods = all(view.pods).filter((pod) => selects(service, pod))): Way[] {
  const { ports = [], externalIPs = [] } = service.spec;
  const balanced = service.status?.loadBalancer?.ingress?.flatMap(({ ip, hostname }) => ip ?? hostname ?? []) ?? [];
  return [
    ...entrancesOf(view, service).map((entrance): Way => ({ kind: "Ingress", ...entrance })),
    ...ports.flatMap(({ port, nodePort, protocol, name }) => [
      ...balanced.map((address) => way("LoadBalancer", address, port, name, protocol)),
      ...externalIPs.map((address) => way("External IP", address, port, name, protocol)),
      ...(nodePort ? [way("Node port", someNode(view, pods), nodePort, name === "https" ? name : port, protocol)] : []),
    ]),
  ];
}

export function hostPortsOf(view: View, pod: Pod): Way[] {
  if (isFinished(pod) || isLost(view, pod.node)) return [];
  return (pod.hostPorts ?? []).flatMap(({ address, port, target, protocol }) => {
    const at = address && address !== "0.0.0.0" && address !== "::" ? address : pod.hostIP;
    return at ? way("Host port", at, port, target, protocol) : [];
  });
}

export const servicesOf = (view: View, pods: Pod[]) => all(view.services).filter((s) => pods.some((pod) => selects(s, pod)));

export function waysOfPods(view: View, pods: Pod[]): Way[] {
  const found = [
    ...servicesOf(view, pods).flatMap((service) => waysOfService(view, service, pods)),
    ...pods.flatMap((pod) => hostPortsOf(view, pod)),
  ];
  return all(new Map(found.map((w) => [w.text, w])));
}
