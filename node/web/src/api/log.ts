// Reads the logs of several containers as one.
import { useEffect, useState } from "preact/hooks";
import { lineCharsMax, linesMax, merge, parseLine } from "../model/log";
import type { Line } from "../model/log";
import { Refusal, messageOf, stream } from "./http";

/** A browser opens six connections to an address, and the page needs some. More logs than this are read in turn, again and again. */
const streamsMax = 2;
const againMillis = 2000;
const overlapSeconds = 5;
const drawMillis = 150;

export interface Source {
  label: string;
  /** With the container, and without other options. */
  path: string;
}
export interface Logs {
  lines: Line[];
  failures: string[];
}

async function read(node: string, { label, path }: Source, query: string, signal: AbortSignal, take: (line: Line) => void) {
  let rest = "";
  await stream(node, `${path}&timestamps=true&${query}`, signal, (text) => {
    const parts = (rest + text).split("\n");
    rest = (parts.pop() ?? "").slice(0, 2 * lineCharsMax);
    for (const part of parts) take(parseLine(label, part));
  });
  if (rest) take(parseLine(label, rest));
}

/** Starts anew when the sources or the cause change, or a connection breaks. */
export function useLogs(node: string, sources: Source[], follow: boolean, cause: string): Logs {
  const [logs, setLogs] = useState<Logs>({ lines: [], failures: [] });
  const [breaks, setBreaks] = useState(0);
  useEffect(() => {
    const reading = new AbortController();
    const { signal } = reading;
    const tail = `tailLines=${Math.floor(linesMax / Math.max(sources.length, 2))}`;
    const failures = new Map<string, string>();
    let [lines, fresh, changed]: [Line[], Line[], boolean] = [[], [], true];
    let again: number | undefined;
    const take = (line: Line) => {
      if (fresh.push(line) > 2 * linesMax) fresh = fresh.slice(-linesMax);
      changed = true;
    };
    const fail = (source: Source) => (error: unknown) => {
      failures.set(source.label, messageOf(error));
      changed = true;
    };
    // By the clock, because a flood of lines must not freeze the page.
    const draw = setInterval(() => {
      if (!changed) return;
      [lines, fresh, changed] = [merge(lines, fresh), [], false];
      setLogs({ lines, failures: [...new Set(failures.values())] });
    }, drawMillis);

    const known = new Map<Source, { stamp: string; asked: number }>();
    const readNews = async (source: Source) => {
      const [last, now] = [known.get(source), { stamp: known.get(source)?.stamp ?? "", asked: Date.now() }];
      const since = last ? `&sinceSeconds=${Math.ceil((now.asked - last.asked) / 1000) + overlapSeconds}` : "";
      const news: Line[] = [];
      await read(node, source, tail + since, signal, (line) => news.push(line));
      for (const line of news.filter(({ stamp }) => !last || stamp > last.stamp)) {
        take(line);
        if (line.stamp > now.stamp) now.stamp = line.stamp;
      }
      known.set(source, now);
      if (failures.delete(source.label)) changed = true;
    };
    const round = async () => {
      const queue = document.hidden && known.size > 0 ? [] : [...sources];
      const work = async () => {
        for (let source = queue.shift(); source && !signal.aborted; source = queue.shift())
          await readNews(source).catch(fail(source));
      };
      await Promise.all(Array.from({ length: streamsMax }, work));
      if (follow && !signal.aborted) again = window.setTimeout(() => void round(), againMillis);
    };
    if (follow && sources.length <= streamsMax)
      for (const source of sources)
        read(node, source, `${tail}&follow=true`, signal, take).catch((error: unknown) => {
          fail(source)(error);
          if (!signal.aborted && !(error instanceof Refusal))
            again ??= window.setTimeout(() => setBreaks(breaks + 1), againMillis);
        });
    else void round();
    return () => {
      reading.abort();
      clearInterval(draw);
      clearTimeout(again);
    };
  }, [node, sources.map(({ path }) => path).join(), follow, cause, breaks]);
  return logs;
}
