// The logs of a workload's pods, and a terminal in one of them.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { pathOf } from "../api/actions";
import { messageOf, socket } from "../api/http";
import { useLogs } from "../api/log";
import type { Logs } from "../api/log";
import { splitAt } from "../model/log";
import type { Route } from "../model/route";
import type { Pod } from "../model/view";
import { dayAndClock, plural } from "../model/words";
import { useChanges } from "./changes";
import { Panel, Problem, linkTo } from "./common";

const shownLines = 500;
const sourcesMax = 20;

interface Target {
  node: string;
  pod: Pod;
  container: string;
}

const pathTo = ({ pod, container }: Target, what: string) =>
  `${pathOf({ ...pod, resource: "pods" })}/${what}?container=${container}`;

function Log({ logs, query, times, labels }: { logs: Logs; query: string; times: boolean; labels: boolean }) {
  const [count, setCount] = useState(shownLines);
  const box = useRef<HTMLPreElement>(null);
  const atEnd = !box.current || box.current.scrollHeight - box.current.scrollTop - box.current.clientHeight < 20;
  useLayoutEffect(() => {
    if (atEnd) box.current?.scrollTo(0, box.current.scrollHeight);
  });
  const found = query ? logs.lines.filter(({ text }) => text.toLowerCase().includes(query.toLowerCase())) : logs.lines;
  return (
    <>
      <Problem text={logs.failures.slice(0, 3).join("; ")} />
      <pre ref={box} class="screen" role="log" aria-label="Log" aria-live="off" tabIndex={0}>
        {found.slice(-count).map(({ stamp, source, text }, i) => (
          <span key={i}>
            {times && stamp && <time dateTime={stamp}>{dayAndClock(Date.parse(stamp))} </time>}
            {labels && <b>{source} </b>}
            {splitAt(text, query).map((part, j) => (j % 2 ? <mark key={j}>{part}</mark> : part))}
            {"\n"}
          </span>
        ))}
      </pre>
      {(query || found.length > count) && (
        <p class="row note">
          {query && `${found.length.toLocaleString("en")} of the last ${plural(logs.lines.length, "line")} match.`}
          {found.length > count && (
            <button class="plain" onClick={() => setCount(4 * count)}>
              Show earlier lines
            </button>
          )}
        </p>
      )}
    </>
  );
}

function Check({ label, on, set }: { label: string; on: boolean; set: (on: boolean) => void }) {
  return (
    <label>
      <input type="checkbox" checked={on} onChange={() => set(!on)} /> {label}
    </label>
  );
}

function Reader({ node, targets }: { node: string; targets: Target[] }) {
  const [query, setQuery] = useState("");
  const [follow, setFollow] = useState(true);
  const [times, setTimes] = useState(true);
  const [previous, setPrevious] = useState(false);
  const several = (of: (target: Target) => string) => new Set(targets.map(of)).size > 1;
  const [manyPods, manyContainers] = [several((t) => t.pod.name), several((t) => t.container)];
  const wanted = previous ? targets.filter(({ pod }) => pod.restarts > 0 || pod.lastExit) : targets;
  const sources = wanted.slice(0, sourcesMax).map((target) => ({
    label: [manyPods && target.pod.name, manyContainers && target.container].filter(Boolean).join("/") || target.pod.name,
    path: pathTo(target, "log") + (previous ? "&previous=true" : ""),
  }));
  const cause = wanted.map(({ pod }) => [pod.restarts, pod.reason]).slice(0, sourcesMax);
  const logs = useLogs(node, sources, follow && !previous, cause.join());
  return (
    <>
      <div class="row tools">
        <input
          type="search"
          aria-label="Find in the log"
          placeholder="Find in the log"
          value={query}
          onInput={(e) => setQuery(e.currentTarget.value)}
        />
        <Check label="Times" on={times} set={setTimes} />
        <Check label="Previous run" on={previous} set={setPrevious} />
        {!previous && <Check label="Follow" on={follow} set={setFollow} />}
      </div>
      {previous && wanted.length === 0 && <p class="note">Nothing here has been restarted, so there is no previous run.</p>}
      {wanted.length > sourcesMax && (
        <p class="note">
          Only {sourcesMax} of {wanted.length} logs are read. Choose a pod for its own.
        </p>
      )}
      <Log logs={logs} query={query} times={times} labels={sources.length > 1} />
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

/** route.pod chooses one of the pods. */
export function PodPanel({ node, pods, route }: { node: string; pods: Pod[]; route: Route }) {
  const { act, writable } = useChanges();
  const [picked, setPicked] = useState("");
  const [shell, setShell] = useState<Target>();
  useEffect(() => setShell(undefined), [route.pod]);
  useEffect(() => {
    if (!writable) setShell(undefined);
  }, [writable]);
  const chosen = pods.find(({ name }) => name === route.pod);
  const containers = [...new Set(pods.flatMap((pod) => pod.containers))];
  const container = containers.includes(picked) ? picked : "";
  // Those in trouble first: they are the ones to read if there are too many.
  const targets = (chosen ? [chosen] : pods.filter((pod) => pod.node && !pod.lastHeard))
    .toSorted((a, b) => Number(a.ready) - Number(b.ready))
    .flatMap((pod) =>
      pod.containers.filter((name) => !container || name === container).map((name) => ({ node, pod, container: name })),
    );
  const running =
    targets.find(({ pod }) => pod.ready) ??
    targets.find(({ pod }) => pod.phase === "Running" && pod.reason !== "CrashLoopBackOff");
  const controls = shell ? (
    <button onClick={() => setShell(undefined)}>Close terminal</button>
  ) : (
    <div class="row">
      {pods.length > 1 && (
        <select
          aria-label="Pod"
          value={chosen?.name ?? ""}
          onChange={(e) => (location.hash = linkTo({ ...route, pod: e.currentTarget.value }))}
        >
          <option value="">All pods</option>
          {pods.map(({ name }) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      )}
      {containers.length > 1 && (
        <select aria-label="Container" value={container} onChange={(e) => setPicked(e.currentTarget.value)}>
          <option value="">All containers</option>
          {containers.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      )}
      {running && (
        <button onClick={() => act({ title: "Open a terminal", quiet: true, run: () => setShell(running) })}>Terminal</button>
      )}
    </div>
  );
  const only = chosen ?? (pods.length === 1 ? pods[0] : undefined);
  return (
    <Panel title={shell ? `Terminal in ${shell.pod.name}` : `Log of ${only?.name ?? "all pods"}`} aside={controls}>
      {shell ? <Shell {...shell} /> : <Reader node={node} targets={targets} />}
    </Panel>
  );
}
