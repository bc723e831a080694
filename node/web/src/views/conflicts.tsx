// Fields that were written on both sides of a cut.
import { useState } from "preact/hooks";
import { overwrite, settle } from "../api/actions";
import { all, naturally } from "../model/view";
import type { Conflict, Version } from "../model/view";
import { plural, titleOf } from "../model/words";
import { useChanges } from "../parts/changes";
import { Badge, Empty, Heading, Panel, linkTo, useFirst } from "../parts/common";
import type { PageProps } from "../parts/common";

interface Props {
  node: string;
  conflict: Conflict;
}

const isSealed = (conflict: Conflict) => conflict.kind === "Secret" && !conflict.field.startsWith("metadata.");
const isWholeObject = (conflict: Conflict) => conflict.field.startsWith("object ");
const spell = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value, null, 2));

function Editor({ node, conflict, close }: Props & { close: () => void }) {
  const { act } = useChanges();
  const sample = conflict.winner.value ?? conflict.losers[0]?.value ?? null;
  const [text, setText] = useState(spell(sample));
  const submit = (e: Event) => {
    e.preventDefault();
    act({
      title: `Write ${conflict.field}`,
      run: () => overwrite(node, conflict, typeof sample === "string" ? text : JSON.parse(text)),
    });
  };
  return (
    <form class="editor" onSubmit={submit}>
      <label>
        New value{typeof sample === "object" && ", as JSON"}
        <textarea
          rows={Math.min(text.split("\n").length, 16)}
          spellcheck={false}
          value={text}
          onInput={(e) => setText(e.currentTarget.value)}
        />
      </label>
      <div class="row">
        <button class="primary">Save</button>
        <button type="button" onClick={close}>
          Cancel
        </button>
      </div>
    </form>
  );
}

function Candidate({ node, conflict, version, loser }: Props & { version: Version; loser?: number }) {
  const { act } = useChanges();
  const wins = loser === undefined;
  const title = `${wins ? "Keep" : "Take"} ${version.node}'s value`;
  // The second half of a double click would settle the conflict that moves up.
  const choose = (e: MouseEvent) => {
    if (e.detail < 2) act({ title, run: () => settle(node, conflict, loser) });
  };
  const text = version.value === undefined ? "(removed)" : isSealed(conflict) ? "(sealed)" : spell(version.value) || "(empty)";
  return (
    <li class={wins ? "winner" : "loser"}>
      <div class="row">
        {wins ? <Badge tone="good">Winner: in effect</Badge> : <Badge>Loser: set aside</Badge>}
        <small>
          written on <b>{version.node}</b>
        </small>
      </div>
      <pre class={text.length < 40 ? "short" : ""}>{text}</pre>
      <button class={wins ? "primary" : ""} onClick={choose}>
        {title}
      </button>
    </li>
  );
}

function Card(props: Props) {
  const { conflict } = props;
  const [editing, setEditing] = useState(false);
  const aside = (
    <>
      <span class="grow">
        {isWholeObject(conflict) ? "was created on both sides" : <code class="value">{conflict.field}</code>}
      </span>
      {!isSealed(conflict) && !isWholeObject(conflict) && (
        <button aria-expanded={editing} onClick={() => setEditing(!editing)}>
          Edit
        </button>
      )}
    </>
  );
  return (
    <Panel title={titleOf(conflict)} aside={aside}>
      {editing && <Editor {...props} close={() => setEditing(false)} />}
      <ul class="candidates">
        <Candidate {...props} version={conflict.winner} />
        {conflict.losers.map((version, i) => (
          <Candidate key={i} {...props} version={version} loser={i} />
        ))}
      </ul>
    </Panel>
  );
}

export function Conflicts({ view }: PageProps) {
  const [conflicts, more] = useFirst(
    [...view.conflicts].sort(([, a], [, b]) => naturally(titleOf(a), titleOf(b)) || naturally(a.field, b.field)),
    20,
  );
  const split = all(view.members).some((member) => member.state === "unreachable");
  return (
    <>
      <Heading
        title={conflicts.length ? `${plural(view.conflicts.size, "conflict")} to settle` : "No conflicts"}
        lead="When two sides of a cut write the same field, every node picks the same winner. The loser is kept until you decide."
      />
      {conflicts.map(([key, conflict]) => (
        <Card key={key} node={view.node} conflict={conflict} />
      ))}
      {more}
      {conflicts.length === 0 && (
        <Empty title={split ? "The cut is still open" : "Nothing waits for your decision"}>
          <p>
            {split ? (
              <>
                Conflicts appear when it heals. <a href={linkTo({ page: "overview" })}>Overview</a> shows what is coming.
              </>
            ) : (
              "Edits to different fields merge by themselves. Only conflicts that your rights cover are shown."
            )}
          </p>
        </Empty>
      )}
    </>
  );
}
