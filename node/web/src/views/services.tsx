// Where connections go from this node.
import { useAsk } from "../api/ask";
import { holon } from "../api/http";
import { hostPortsOf, waysOfService } from "../model/ports";
import { endpointsOf, floatsOf, ingressesOf, leftOut } from "../model/services";
import { all, groupBy, naturally } from "../model/view";
import type { Service, View } from "../model/view";
import { nameOf, plural, workloadName } from "../model/words";
import { Badge, Empty, Heading, Panel, Problem, Sentences, Table, linkTo, useFirst } from "../parts/common";
import type { PageProps } from "../parts/common";
import { Ways } from "../parts/ways";

interface Props {
  view: View;
  service: Service;
}

function Addresses({ view, service }: Props) {
  const { clusterIP, externalName, ports = [] } = service.spec;
  const hosts = [`${service.name}.${service.namespace}`, ...(clusterIP && clusterIP !== "None" ? [clusterIP] : [])].map((host) =>
    host.includes(":") ? `[${host}]` : host,
  );
  const addresses = ports.flatMap(({ port, protocol = "TCP" }) =>
    hosts.map((host) => `${host}:${port}${protocol === "TCP" ? "" : `/${protocol}`}`),
  );
  return (
    <div class="row note">
      {(addresses.length ? addresses : hosts).map((text) => (
        <code key={text} class="value">
          {text}
        </code>
      ))}
      {externalName && (
        <>
          stands for <code class="value">{externalName}</code>
        </>
      )}
      <Ways ways={waysOfService(view, service)} />
    </div>
  );
}

function HostPorts({ view }: { view: View }) {
  const items = all(view.pods).filter((pod) => hostPortsOf(view, pod).length > 0);
  if (items.length === 0) return null;
  return (
    <Panel title="Ports that pods publish on their nodes">
      <Table
        label="Host ports"
        items={items}
        step={8}
        columns={[
          {
            head: "Workload",
            cell: (pod) => <a href={linkTo({ page: "workloads", of: pod.workload })}>{workloadName(pod.workload)}</a>,
          },
          { head: "Node", cell: (pod) => pod.node },
          { head: "Published at", class: "prose", cell: (pod) => <Ways ways={hostPortsOf(view, pod)} most={Infinity} /> },
        ]}
      />
    </Panel>
  );
}

function Card({ view, service, alone }: Props & { alone: boolean }) {
  const key = `${service.namespace}/${service.name}`;
  const why = useAsk<{ reasons: string[] | null }>(view.node, alone ? `${holon}/why/services/${key}` : undefined, [
    service,
    view.endpointSlices,
  ]);
  const [ready, out] = [endpointsOf(view, service).filter((e) => e.ready), leftOut(view, service)];
  const [readyOn, outOn] = [groupBy(ready, (e) => e.node ?? "none"), groupBy(out, ({ pod }) => pod.node ?? "none")];
  const nodes = [...new Set([...readyOn.keys(), ...outOn.keys()])].sort(naturally);
  const aside = (
    <>
      <div class="row grow">
        <Badge>{service.spec.type}</Badge>
        {!service.spec.externalName && <Badge tone={ready.length ? "good" : "bad"}>{plural(ready.length, "endpoint")}</Badge>}
        {out.length > 0 && <Badge tone="warn">{out.length} left out</Badge>}
      </div>
      {ingressesOf(view, service).map((i) => (
        <a key={i.name} href={linkTo({ page: "yaml", of: `ingresses.networking.k8s.io/${i.namespace}/${i.name}` })}>
          Ingress {i.name}
        </a>
      ))}
      <a href={linkTo({ page: "yaml", of: `services/${key}` })}>YAML</a>
      <a href={linkTo({ page: "services", of: alone ? undefined : key })}>{alone ? "All Services" : "Explain"}</a>
    </>
  );
  return (
    <Panel title={nameOf(service)} aside={aside}>
      <Addresses view={view} service={service} />
      {nodes.length > 0 && (
        <Table
          label={`Endpoints of ${nameOf(service)}`}
          items={nodes}
          step={8}
          columns={[
            { head: "Node", cell: (node) => <b>{node}</b> },
            {
              head: "Gets connections",
              class: "half",
              cell: (node) =>
                readyOn.get(node)?.map((e) => (
                  <p key={e.pod ?? e.address}>
                    <code>{e.address}</code> <small>{e.pod}</small>
                  </p>
                )),
            },
            {
              head: "Left out",
              class: "half",
              cell: (node) =>
                outOn.get(node)?.map(({ pod, why }) => (
                  <p key={pod.name}>
                    <a href={linkTo({ page: "workloads", of: pod.workload, pod: pod.name })}>{pod.name}</a>: {why}
                  </p>
                )),
            },
          ]}
        />
      )}
      <Problem text={why.error} />
      {why.value?.reasons && <Sentences lines={why.value.reasons} />}
    </Panel>
  );
}

function Floats({ view }: { view: View }) {
  const floats = floatsOf(view);
  if (floats.length === 0) return null;
  return (
    <Panel title="Floating addresses">
      <Table
        label="Floating addresses"
        items={floats}
        step={8}
        columns={[
          { head: "Address", cell: (f) => <code>{f.address}</code> },
          { head: "Held by", cell: (f) => (f.node ? <b>{f.node}</b> : <Badge tone="warn">nobody</Badge>) },
          { head: "Why", class: "prose", cell: (f) => f.message },
          {
            head: "Services",
            cell: (f) =>
              f.services?.map((key) => (
                <p key={key}>
                  <a href={linkTo({ page: "services", of: key })}>{key}</a>
                </p>
              )),
          },
        ]}
      />
    </Panel>
  );
}

export function Services({ view, route }: PageProps) {
  const isAPI = (key: string) => Number(key === "default/kubernetes");
  const matching = [...view.services].filter(([key]) => !route.of || key === route.of);
  const [services, more] = useFirst(
    matching.sort(([a], [b]) => isAPI(a) - isAPI(b) || naturally(a, b)),
    20,
  );
  return (
    <>
      <Heading
        title="Services"
        lead={`Where a connection goes that starts on ${view.node}. Each node leads only to the pods that it reaches.`}
      />
      {!route.of && <HostPorts view={view} />}
      {!route.of && <Floats view={view} />}
      {services.map(([key, service]) => (
        <Card key={key} view={view} service={service} alone={!!route.of} />
      ))}
      {more}
      {services.length === 0 && <Empty title={`${view.node} shows you no Service ${route.of ?? ""}`} />}
    </>
  );
}
