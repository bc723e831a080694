// What is on how many nodes.
import { useState } from "preact/hooks";
import { useAsk } from "../api/ask";
import { holon } from "../api/http";
import { holdings } from "../model/data";
import type { Holding, Image, Volume } from "../model/data";
import { memberNames } from "../model/view";
import type { View } from "../model/view";
import { bytes, list, plural } from "../model/words";
import { Badge, Heading, Panel, Problem, Table } from "../parts/common";
import type { PageProps } from "../parts/common";

const dotsMax = 12;

function Holders({ view, nodes }: { view: View; nodes: string[] }) {
  const dots = view.members.size > dotsMax ? [] : memberNames(view);
  return (
    <span class="dots">
      {dots.map((node) => (
        <i key={node} class={nodes.includes(node) ? "has" : ""} />
      ))}{" "}
      {list(nodes)}
    </span>
  );
}

function Holdings({ view, title, items }: { view: View; title: string; items: Holding[] }) {
  if (items.length === 0) return null;
  return (
    <Panel title={title}>
      <Table
        label={title}
        items={items}
        columns={[
          {
            head: "Name",
            class: "third",
            cell: (h) => (
              <>
                <b>{h.name}</b>
                {h.nodes.length === 1 && (
                  <p>
                    <small>{h.advice}</small>
                  </p>
                )}
              </>
            ),
          },
          { head: "Kind", class: "tenth", cell: (h) => h.kind },
          {
            head: "Copies",
            class: "tenth",
            cell: ({ nodes: { length } }) => (
              <Badge tone={length > 1 ? "good" : length ? "warn" : "bad"}>{plural(length, "node")}</Badge>
            ),
          },
          { head: "Where", cell: (h) => <Holders view={view} nodes={h.nodes} /> },
          { head: "Size", class: "number", cell: (h) => h.bytes !== undefined && bytes(h.bytes) },
        ]}
      />
    </Panel>
  );
}

export function Data({ view }: PageProps) {
  const [round, setRound] = useState(0);
  const causes = [round, view.members, view.claims];
  const volumes = useAsk<{ items: Volume[]; missing?: string[] }>(view.node, `${holon}/volumes`, causes);
  const images = useAsk<{ items: Image[] | null; silent: string[] | null }>(view.node, `${holon}/images`, causes);
  const silent = [...new Set([...(volumes.value?.missing ?? []), ...(images.value?.silent ?? [])])];
  const found = holdings(view, volumes.value?.items ?? [], images.value?.items ?? []);
  return (
    <>
      <Heading title="Where my data is" lead="What only one node has is lost with that node's disk.">
        <button onClick={() => setRound(round + 1)}>Ask the nodes again</button>
      </Heading>
      <Holdings view={view} title="On no node" items={found.filter((h) => h.nodes.length === 0)} />
      <Holdings view={view} title="On one node only" items={found.filter((h) => h.nodes.length === 1)} />
      <Holdings view={view} title="On several nodes" items={found.filter((h) => h.nodes.length > 1)} />
      <Problem text={silent.length ? `No answer from ${list(silent)}: there may be more there.` : undefined} />
      <Problem text={volumes.error && `Volumes are not listed: ${volumes.error}`} />
      <Problem text={images.error && `Images are not listed: ${images.error}`} />
    </>
  );
}
