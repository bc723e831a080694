// Where a Service leads, and where it does not.
import { all, naturally } from "./view";
import type { Pod, Service, View } from "./view";
import { podState } from "./words";

export interface Endpoint {
  address: string;
  ready: boolean;
  node?: string;
  pod?: string;
}

export function endpointsOf(view: View, service: Service): Endpoint[] {
  const found = all(view.endpointSlices)
    .filter((slice) => slice.namespace === service.namespace && slice.labels?.["kubernetes.io/service-name"] === service.name)
    .filter((slice) => slice.ports?.length || !service.spec.ports?.length)
    .flatMap((slice) => slice.endpoints ?? [])
    .map((e) => ({
      address: e.addresses.join(", "),
      ready: e.conditions?.ready ?? true,
      node: e.nodeName,
      pod: e.targetRef?.name,
    }));
  return all(new Map(found.map((e) => [e.pod ?? e.address, e])));
}

function whyLeftOut(pod: Pod): string {
  if (pod.reason === "NodeUnreachable") return "its node is out of reach";
  if (pod.ready) return "it has no address, or none of the Service's ports";
  return pod.message ? `${podState(pod)}: ${pod.message}` : podState(pod);
}

/** The pods that a Service selects and that get no connections. */
export function leftOut(view: View, service: Service): { pod: Pod; why: string }[] {
  const selector = Object.entries(service.spec.selector ?? {});
  if (selector.length === 0) return [];
  const served = new Set(
    endpointsOf(view, service)
      .filter((e) => e.ready)
      .map((e) => e.pod),
  );
  return all(view.pods)
    .filter((pod) => pod.namespace === service.namespace && selector.every(([name, value]) => pod.labels?.[name] === value))
    .filter((pod) => !served.has(pod.name))
    .map((pod) => ({ pod, why: whyLeftOut(pod) }));
}

/** The Ingress names that lead to a Service. Only a plain host name, or for any host the Ingress's address, makes a link. */
export function entrancesOf(view: View, service: Service): { text: string; url?: string }[] {
  return all(view.ingresses)
    .filter((ingress) => ingress.namespace === service.namespace)
    .flatMap(({ spec, status }) => {
      const address = status?.loadBalancer?.ingress?.find(({ ip }) => !ip?.includes(":"))?.ip ?? "*";
      const fallback = { host: undefined, http: { paths: [{ path: "/", backend: spec.defaultBackend ?? {} }] } };
      return [...(spec.rules ?? []), fallback].flatMap(({ host = address, http }) => {
        const secure = spec.tls?.some(({ hosts }) =>
          hosts?.some((name) => name === host || name === host.replace(/^[^.]+/, "*")),
        );
        return (http?.paths ?? [])
          .filter(({ backend }) => backend.service?.name === service.name)
          .map(({ path = "/" }) => ({
            text: host + path,
            url: /^[a-z0-9.-]+$/.test(host) && path.startsWith("/") ? `${secure ? "https" : "http"}://${host}${path}` : undefined,
          }));
      });
    });
}

export const ingressesOf = (view: View, service: Service) =>
  all(view.ingresses).filter(
    ({ namespace, spec }) =>
      namespace === service.namespace &&
      [spec.defaultBackend, ...(spec.rules ?? []).flatMap(({ http }) => http?.paths.map((p) => p.backend) ?? [])].some(
        (backend) => backend?.service?.name === service.name,
      ),
  );

/** The floating addresses, those that nobody holds first. Two pools may list the same one after a split. */
export function floatsOf(view: View) {
  const found = all(view.addressPools).flatMap((pool) => pool.status?.addresses ?? []);
  return all(new Map(found.map((f) => [f.address, f]))).sort(
    (a, b) => Number(!!a.node) - Number(!!b.node) || naturally(a.address, b.address),
  );
}
