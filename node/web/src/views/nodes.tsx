// What the nodes use, now and over the last day.
import { useUse } from "../api/use";
import { measures, percent } from "../model/use";
import type { Measure, NodeUse } from "../model/use";
import { all, groupBy, isFinished, memberNames } from "../model/view";
import type { Pod, View } from "../model/view";
import { Badge, Empty, Heading, Panel, Problem, Table, linkTo } from "../parts/common";
import type { PageProps } from "../parts/common";
import { Problems } from "../parts/problems";
import { Pods } from "../parts/tables";
import { Graphs, Meter, requestedBy } from "../parts/use";

const states = {
  alive: <Badge tone="good">In reach</Badge>,
  suspect: <Badge tone="warn">Slow to answer</Badge>,
  unreachable: <Badge tone="bad">Out of reach</Badge>,
};

function State({ view, name }: { view: View; name: string }) {
  const member = view.members.get(name);
  return (
    <>
      {states[member?.state ?? "unreachable"]} {member?.voter && <Badge>Voter</Badge>} {member?.witness && <Badge>Witness</Badge>}
    </>
  );
}

function gauge(measure: Measure, node: NodeUse | undefined, pods: Pod[]) {
  const [used, total] = [node?.[measure.field] ?? 0, node?.[measure.total]];
  if (!total) return null;
  return (
    <>
      <b>{percent(used, total)}</b> of {measure.spell(total)}
      <Meter used={used} total={total} />
      <small>
        {measure.field === "diskBytes"
          ? `${measure.spell(total - used)} free`
          : `${percent(requestedBy(pods, measure), total)} requested by pods`}
      </small>
    </>
  );
}

function All({ view }: { view: View }) {
  const { value, error } = useUse(view);
  const pods = groupBy(
    all(view.pods).filter((pod) => !isFinished(pod)),
    (pod) => pod.node ?? "",
  );
  if (view.members.size === 0) return <Empty title="Your rights do not show the nodes" />;
  return (
    <div class="panel headless">
      <Table
        label="Nodes"
        items={memberNames(view)}
        columns={[
          {
            head: "Node",
            cell: (name) => (
              <a href={linkTo({ page: "nodes", of: name })}>
                <b>{name}</b>
              </a>
            ),
          },
          { head: "State", cell: (name) => <State view={view} name={name} /> },
          ...measures.map((measure) => ({
            head: `${measure.name} used`,
            class: "gauge",
            cell: (name: string) => gauge(measure, value?.nodes.get(name), pods.get(name) ?? []),
          })),
          { head: "Pods", class: "number", cell: (name) => pods.get(name)?.length ?? 0 },
        ]}
      />
      <Problem text={error && `The use is not known: ${error}`} />
    </div>
  );
}

function One({ view, name }: { view: View; name: string }) {
  const { value, error } = useUse(view, { history: "nodes", node: name });
  const node = value?.nodes.get(name);
  const pods = all(view.pods).filter((pod) => pod.node === name);
  const unable = view.members.get(name)?.noReplicas;
  const series = measures.map((measure) => ({
    measure,
    now: node?.[measure.field],
    total: node?.[measure.total],
    requested: requestedBy(pods, measure),
  }));
  return (
    <>
      <Heading title={`Node ${name}`}>
        <State view={view} name={name} />
        <a class="button" href={linkTo({ page: "whatif", of: name })}>
          What if it fails?
        </a>
      </Heading>
      <Problems
        view={view}
        problems={all(view.problems).filter(({ object }) => object?.kind === "Node" && object.name === name)}
      />
      {unable && <p class="note">It cannot have replicated volumes: {unable}.</p>}
      <Graphs view={view} title="What the machine uses" use={value} error={error} points={node?.points} series={series} />
      {pods.length > 0 && (
        <Panel title="Pods">
          <Pods view={view} pods={pods} />
        </Panel>
      )}
    </>
  );
}

export function Nodes({ view, route }: PageProps) {
  if (route.of && view.members.has(route.of)) return <One key={route.of} view={view} name={route.of} />;
  return (
    <>
      <Heading title="Nodes" lead="What each machine really uses, with all its programs. Choose one for the last day." />
      <Problem text={route.of && `${view.node} knows no node ${route.of}.`} />
      <All view={view} />
    </>
  );
}
