// What two nodes say differently, now.
import { useState } from "preact/hooks";
import { useFeeds } from "../api/feed";
import { compare, contrast } from "../model/compare";
import { isLost, memberNames } from "../model/view";
import { plural } from "../model/words";
import { Empty, Heading, Panel, Problem, Table, linkTo } from "../parts/common";
import type { PageProps } from "../parts/common";

function Statement({ text, other = "" }: { text?: string; other?: string }) {
  if (text === undefined) return <small>does not know of it</small>;
  const [before, differing, after] = contrast(text, other);
  return (
    <>
      {before}
      {differing && <mark>{differing}</mark>}
      {after}
    </>
  );
}

export function Compare({ view, route }: PageProps) {
  const others = memberNames(view).filter((name) => name !== view.node);
  const [suggested] = useState(others.find((name) => isLost(view, name))); // stays through the heal
  const name = others.find((other) => other === route.of) ?? suggested ?? others[0];
  const [{ view: other, failure } = {}] = useFeeds(name ? [name] : []);
  if (!name)
    return <Heading title="Views compared" lead="There is no second node to compare with. 'holon token create' invites one." />;
  const topics = other && !failure ? compare(view, other) : undefined;
  const count = topics?.flatMap((topic) => topic.differences).length;
  return (
    <>
      <Heading
        title={`${view.node} and ${name}${!topics ? "" : count ? ` differ on ${plural(count, "point")}` : " agree"}`}
        lead="Each node answers from its own copy of the cluster. Both are followed live."
      >
        <label>
          Compare with{" "}
          <select value={name} onChange={(e) => (location.hash = linkTo({ page: "compare", of: e.currentTarget.value }))}>
            {others.map((node) => (
              <option key={node}>{node}</option>
            ))}
          </select>
        </label>
      </Heading>
      <Problem text={failure && `${name} cannot be asked: ${failure.message}`} />
      {count === 0 && (
        <Empty title="No differences">
          <p>They say the same about members, workloads, pods, Services and conflicts.</p>
        </Empty>
      )}
      {topics?.map(({ title, differences }) => (
        <Panel key={title} title={title}>
          <Table
            label={title}
            items={differences}
            step={20}
            columns={[
              { head: "About", cell: (d) => <b>{d.subject}</b> },
              { head: `${view.node} says`, class: "third hue-0", cell: (d) => <Statement text={d.left} other={d.right} /> },
              { head: `${name} says`, class: "third hue-1", cell: (d) => <Statement text={d.right} other={d.left} /> },
            ]}
          />
        </Panel>
      ))}
    </>
  );
}
