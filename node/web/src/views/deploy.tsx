// Deploys a pasted Compose file or manifest.
import { useEffect, useRef } from "preact/hooks";
import { change, deploy, useDraft } from "../api/deploy";
import type { Draft } from "../api/deploy";
import { useChanges } from "../parts/changes";
import { Badge, Heading, Panel, Problem, linkTo } from "../parts/common";
import type { PageProps } from "../parts/common";

const example = `services:
  web:
    image: nginx
    ports: ["8080:80"]`;

function Outcome({ run: { dryRun, lines, outcome, error, stop } }: { run: NonNullable<Draft["run"]> }) {
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    box.current?.scrollIntoView({ block: "nearest" });
    box.current?.querySelector("pre")?.scrollTo(0, 1e9);
  }, [lines, outcome]);
  const words = dryRun
    ? { going: "Checking", done: "The file can be deployed", failed: "The file cannot be deployed" }
    : { going: "Deploying", done: "Deployed", failed: "Not all of it runs" };
  const aside = (
    <div class="row">
      <span role="status">
        <Badge tone={outcome && (outcome === "done" ? "good" : "bad")}>{words[outcome ?? "going"]}</Badge>
      </span>
      {!outcome && <button onClick={stop}>Stop</button>}
      {!dryRun && <a href={linkTo({ page: "workloads" })}>See the workloads</a>}
    </div>
  );
  return (
    <div ref={box}>
      <Panel title={dryRun ? "What would change" : "What happens"} aside={aside}>
        <pre class="screen" role="log" aria-label="Output" tabIndex={0}>
          {lines.map((line, i) => (
            <span key={i} class={line.startsWith("holon: ") ? "failure" : line.startsWith("Warning: ") ? "caution" : ""}>
              {line.replace(/^holon: /, "Error: ")}
              {"\n"}
            </span>
          ))}
        </pre>
        <Problem text={error && `It has not succeeded: ${error}.`} />
      </Panel>
    </div>
  );
}

export function Deploy({ view }: PageProps) {
  const { act } = useChanges();
  const { text, name, variables, run } = useDraft();
  const idle = text.trim() !== "" && (!run || !!run.outcome);
  const start = (dryRun: boolean) =>
    act({ title: dryRun ? "Check the file" : "Deploy the file", quiet: true, run: () => deploy(view.node, dryRun) });
  return (
    <>
      <Heading
        title="Deploy"
        lead={`Paste a file, and ${view.node} runs it with your rights. To change what runs, deploy its file again.`}
      />
      <div class="panel sheet">
        <div class="beside">
          <label>
            Compose file or Kubernetes manifest
            <textarea
              rows={16}
              spellcheck={false}
              autocapitalize="off"
              placeholder={example}
              value={text}
              onInput={(e) => change({ text: e.currentTarget.value })}
            />
          </label>
          <div>
            <label>
              Project or namespace
              <input
                type="text"
                autocapitalize="off"
                spellcheck={false}
                value={name}
                onInput={(e) => change({ name: e.currentTarget.value })}
              />
              <small>Leave it empty if the file names one.</small>
            </label>
            <label>
              Variables
              <textarea
                rows={5}
                spellcheck={false}
                autocapitalize="off"
                placeholder="NAME=value"
                value={variables}
                onInput={(e) => change({ variables: e.currentTarget.value })}
              />
              <small>The .env of a Compose file, if it has one.</small>
            </label>
            <small>
              A pasted file has no directory: it cannot build images, mount relative paths such as ./data, or read other files,
              and it has only these variables.
            </small>
          </div>
        </div>
        <div class="row">
          <button class="primary" disabled={!idle} onClick={() => start(false)}>
            Deploy
          </button>
          <button disabled={!idle} onClick={() => start(true)}>
            Check first
          </button>
        </div>
      </div>
      {run && <Outcome run={run} />}
    </>
  );
}
