// The log of a pod, and a terminal in it.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { pathOf } from "../api/actions";
import { messageOf, socket, stream } from "../api/http";
import type { Pod } from "../model/view";
import { useChanges } from "./changes";
import { Panel, Problem } from "./common";

const tailLines = 500;
const logCharsMax = 200_000;
const drawMillis = 100;
const escapes = /\x1b\[[0-9;?]*[A-Za-z]/g;

interface Target {
  node: string;
  pod: Pod;
  container: string;
}

const pathTo = ({ pod, container }: Target, what: string) =>
  `${pathOf({ ...pod, resource: "pods" })}/${what}?container=${container}`;

function Log({ follow, ...target }: Target & { follow: boolean }) {
  const [text, setText] = useState("");
  const [problem, setProblem] = useState<string>();
  const box = useRef<HTMLPreElement>(null);
  const atEnd = !box.current || box.current.scrollHeight - box.current.scrollTop - box.current.clientHeight < 20;
  const path = `${pathTo(target, "log")}&tailLines=${tailLines}&follow=${String(follow)}`;
  useEffect(() => {
    const reading = new AbortController();
    let kept = "";
    const timer = setInterval(() => setText(kept), drawMillis); // a flood of lines must not freeze the page
    setProblem(undefined);
    stream(target.node, path, reading.signal, (more) => (kept = (kept + more).slice(-logCharsMax))).catch((error: unknown) => {
      if (!reading.signal.aborted) setProblem(messageOf(error));
    });
    return () => {
      reading.abort();
      clearInterval(timer);
    };
  }, [path, target.pod.restarts, target.pod.reason]);
  useLayoutEffect(() => {
    if (atEnd) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [text]);
  return (
    <>
      <Problem text={problem} />
      <pre ref={box} class="screen" role="log" aria-label="Log" aria-live="off" tabIndex={0}>
        {text.replace(escapes, "")}
      </pre>
    </>
  );
}

function Shell(target: Target) {
  const box = useRef<HTMLDivElement>(null);
  const [problem, setProblem] = useState<string>();
  const path = `${pathTo(target, "exec")}&command=sh&stdin=1&stdout=1&tty=1`;
  useEffect(() => {
    const opened = import("./xterm.js").then(
      ({ openTerminal }) => box.current && openTerminal(box.current, socket(target.node, path, "v4.channel.k8s.io"), setProblem),
      (error: unknown) => {
        setProblem(messageOf(error));
        return null;
      },
    );
    return () => void opened.then((close) => close?.());
  }, [path]);
  return (
    <>
      <Problem text={problem} />
      <div class="screen shell">
        <div ref={box} />
      </div>
      <p class="note">Shift+Tab leaves the terminal.</p>
    </>
  );
}

export function PodPanel({ node, pod }: { node: string; pod: Pod }) {
  const { act, writable } = useChanges();
  const [container, setContainer] = useState(pod.containers[0] ?? "");
  const [follow, setFollow] = useState(true);
  const [shell, setShell] = useState(false);
  useEffect(() => {
    if (!writable) setShell(false);
  }, [writable]);
  const controls = (
    <div class="row">
      {pod.containers.length > 1 && (
        <select aria-label="Container" value={container} onChange={(e) => setContainer(e.currentTarget.value)}>
          {pod.containers.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      )}
      {!shell && (
        <label>
          <input type="checkbox" checked={follow} onChange={() => setFollow(!follow)} /> Follow
        </label>
      )}
      <button onClick={() => (shell ? setShell(false) : act({ title: "Open a terminal", run: () => setShell(true) }))}>
        {shell ? "Close terminal" : "Terminal"}
      </button>
    </div>
  );
  const target = { node, pod, container };
  return (
    <Panel title={`${shell ? "Terminal in" : "Log of"} ${pod.name}`} aside={controls}>
      {shell ? <Shell key={container} {...target} /> : <Log {...target} follow={follow} />}
    </Panel>
  );
}
