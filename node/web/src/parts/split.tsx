// A split in words: who has the majority, what runs twice, what was edited.
import { onSeveralSides } from "../model/edits";
import type { Divergence } from "../model/edits";
import { doubledOn, namesOf } from "../model/islands";
import type { Doubled, Island } from "../model/islands";
import { editResult, list, plural, ranges, titleOf, workloadName } from "../model/words";
import { Badge, Fact, Panel, Table } from "./common";

interface Props {
  islands: Island[];
  edits: Divergence[];
}

const count = (doubled: Doubled[]) => plural(doubled.flatMap(({ slots }) => slots).length, "pod");
const names = (doubled: Doubled[]) => list(doubled.map(({ workload, slots }) => `${workloadName(workload)} ${ranges(slots)}`));

export function SplitFacts({ islands, edits, noQuorum }: Props & { noQuorum?: boolean }) {
  const major = islands.find((island) => island.majority);
  const heard = islands.filter((island) => island.witness).length;
  const { surely, perhaps } = doubledOn(islands);
  const both = edits.filter(onSeveralSides);
  return (
    <dl class="facts">
      <Fact name="Majority" value={major ? list(namesOf(major)) : heard === islands.length ? "No side has it" : "Not here"}>
        Every side accepts edits. Only a majority moves pods for good.
        {noQuorum && " This side has no majority of the voters, so pods that run at most once do not run here."}
      </Fact>
      <Fact
        name="Doubled: running on both sides"
        value={surely.length ? count(surely) : perhaps.length ? `Perhaps ${count(perhaps)}` : "No pod"}
      >
        {surely.length > 0 && `${names(surely)}. `}
        {perhaps.length > 0 && `If the silent nodes are up: ${names(perhaps)}. `}
        The copies stop when the cut heals.
      </Fact>
      <Fact
        name="Edited on both sides"
        value={heard === 1 ? "Not known" : both.length ? plural(both.length, "field") : "No field"}
      >
        {heard === 1 && "There is no word from the other side. "}
        {both.length > 0 &&
          `${list(
            both.map(({ about }) => `${about.field ?? "all"} of ${titleOf(about)}`),
            2,
          )}. `}
        {edits.length > both.length &&
          `${both.length ? "Plus " : ""}${plural(edits.length - both.length, "edit")} on ${heard === 1 ? "this side" : "one side only"}.`}
      </Fact>
    </dl>
  );
}

const outcomes = {
  conflict: <Badge tone="warn">Conflict: edited on both sides</Badge>,
  unsure: <Badge tone="warn">Conflict, unless both are equal</Badge>,
  deleted: <Badge tone="bad">Deleted everywhere</Badge>,
  merges: <Badge tone="good">Merges by itself</Badge>,
};

export function SplitEdits({ islands, edits }: Props) {
  const heard = islands.filter((island) => island.witness);
  const sides = heard.map((island, i) => ({
    head: `On ${list(namesOf(island), 3)}`,
    cell: ({ sides: { [i]: edit } }: Divergence) =>
      edit ? (
        <>
          <code class="value">{editResult(edit)}</code> {edit.node && <small>via {edit.node}</small>}
        </>
      ) : (
        <small>not edited</small>
      ),
  }));
  const outcome = (row: Divergence) =>
    row.outcome === "merges" && heard.length < islands.length ? (
      <Badge>Merges, unless edited elsewhere</Badge>
    ) : (
      outcomes[row.outcome]
    );
  return (
    <Panel title="Edited since the cut">
      <Table
        label="Edits"
        items={edits}
        step={10}
        columns={[
          { head: "Object", cell: ({ about }) => <b>{titleOf(about)}</b> },
          { head: "Field", cell: ({ about }) => (about.field ? <code>{about.field}</code> : "the whole object") },
          ...sides,
          { head: "When the cut heals", cell: outcome },
        ]}
      />
    </Panel>
  );
}
