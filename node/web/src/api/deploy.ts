// The file that is being deployed. It outlives its page, so that one can look at the workloads and come back to mend it.
// It is kept nowhere else, because such files have passwords.
import { useLayoutEffect, useState } from "preact/hooks";
import { messageOf, readText, send } from "./http";

const linesMax = 1000;

export interface Draft {
  text: string;
  name: string;
  variables: string;
  run?: { dryRun: boolean; lines: string[]; outcome?: "done" | "failed"; error?: string; stop: () => void };
}

let draft: Draft = { text: "", name: "", variables: "" };
const listeners = new Set<(draft: Draft) => void>();

export function change(fields: Partial<Draft>) {
  draft = { ...draft, ...fields };
  for (const listener of listeners) listener(draft);
}

export function useDraft(): Draft {
  const [, listener] = useState(draft);
  useLayoutEffect(() => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }, []);
  return draft;
}

export async function deploy(node: string, dryRun: boolean) {
  const stopping = new AbortController();
  let run: NonNullable<Draft["run"]> = { dryRun, lines: [], stop: () => stopping.abort() };
  const update = (fields: Partial<typeof run>) => change({ run: (run = { ...run, ...fields }) });
  const warn = (e: Event) => e.preventDefault();
  addEventListener("beforeunload", warn);
  update({});
  try {
    const body = { text: draft.text, name: draft.name.trim(), variables: draft.variables, dryRun };
    let rest = "";
    const response = await send(`/console/deploy/${encodeURIComponent(node)}`, { method: "POST", body, signal: stopping.signal });
    await readText(response, (text) => {
      const parts = (rest + text).split("\n");
      rest = parts.pop() ?? "";
      for (const part of parts) {
        const { progress = "", done, error } = JSON.parse(part) as { progress?: string; done?: boolean; error?: string };
        update(
          done
            ? { outcome: "done" }
            : error
              ? { outcome: "failed", error }
              : { lines: [...run.lines.slice(-linesMax), progress] },
        );
      }
    });
    if (!run.outcome) throw new Error("the connection was closed; deploy it again to go on");
  } catch (error) {
    update({
      outcome: "failed",
      error: stopping.signal.aborted ? "you have stopped it; what is listed above stays" : messageOf(error),
    });
  } finally {
    removeEventListener("beforeunload", warn);
  }
}
