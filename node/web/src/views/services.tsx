// Where connections go from this node.
import { useAsk } from "../api/ask";
import { holon } from "../api/http";
import { endpointsOf, entrancesOf, floatsOf, leftOut } from "../model/services";
import { groupBy, naturally } from "../model/view";
import type { Service, View } from "../model/view";
import { nameOf, plural } from "../model/words";
import { Badge, Empty, Heading, Panel, Problem, Sentences, Table, linkTo, useFirst } from "../parts/common";
import type { PageProps } from "../parts/common";

interface Props {
  view: View;
  service: Service;
}

function Addresses({ view, service }: Props) {
  const { clusterIP, externalName, externalIPs = [], ports = [] } = service.spec;
  const hosts = [
    `${service.name}.${service.namespace}`,
    ...(clusterIP && clusterIP !== "None" ? [clusterIP] : []),
    ...new Set([
      ...externalIPs,
      ...floatsOf(view)
        .filter((f) => f.services?.includes(`${service.namespace}/${service.name}`))
        .map((f) => f.address),
    ]),
  ].map((host) => (host.includes(":") ? `[${host}]` : host));
  const addresses = ports.flatMap(({ port, nodePort, protocol = "TCP" }) =>
    [...hosts.map((host) => `${host}:${port}`), ...(nodePort ? [`every node:${nodePort}`] : [])].map((text) =>
      protocol === "TCP" ? text : `${text}/${protocol}`,
    ),
  );
  return (
    <p class="row note">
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
      {entrancesOf(view, service).map(({ text, url }) =>
        url ? (
          <a key={text} href={url} target="_blank" rel="noreferrer">
            {url}
          </a>
        ) : (
          <code key={text} class="value">
            {text}
          </code>
        ),
      )}
    </p>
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
                    <a href={linkTo({ page: "why", of: pod.workload, pod: pod.name })}>{pod.name}</a>: {why}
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
      {!route.of && <Floats view={view} />}
      {services.map(([key, service]) => (
        <Card key={key} view={view} service={service} alone={!!route.of} />
      ))}
      {more}
      {services.length === 0 && <Empty title={`${view.node} shows you no Service ${route.of ?? ""}`} />}
    </>
  );
}
