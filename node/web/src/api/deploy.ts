// The file that is being deployed. It outlives its page, so that one can look at the workloads and come back to mend it.
// It is kept nowhere else, because such files have passwords.
import { useLayoutEffect, useState } from "preact/hooks";
import { Refusal, messageOf, send } from "./http";

const askMillis = 500;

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

interface State {
  lines?: string[];
  ended: boolean;
  error?: string;
}

/** The server goes on when a connection breaks, so this asks again until it has heard the end. See deploy.go. */
export async function deploy(node: string, dryRun: boolean) {
  const url = `/console/deploy/${Math.random().toString(36).slice(2)}`;
  const ask = async (at: string, options: Parameters<typeof send>[1]) => (await (await send(at, options)).json()) as State;
  const stop = () => void ask(url, { method: "DELETE" }).catch(() => undefined); // the button stays until it has worked
  const progress = { ended: false, posting: true, lines: [] as string[] };
  const take = ({ lines = progress.lines, ended, error }: State) => {
    if (progress.ended || (!ended && lines.length > 0 && lines.join() === progress.lines.join())) return;
    Object.assign(progress, { lines, ended });
    change({ run: { dryRun, lines, error, stop, outcome: ended ? (error ? "failed" : "done") : undefined } });
  };
  const fail = (error: unknown) => {
    if (error instanceof Refusal) take({ ended: true, error: messageOf(error) });
  };
  take({ ended: false });
  const body = { text: draft.text, name: draft.name.trim(), variables: draft.variables, dryRun };
  void ask(`${url}/${encodeURIComponent(node)}`, { method: "POST", body, signal: new AbortController().signal })
    .then(take, fail)
    .finally(() => (progress.posting = false));
  while (!progress.ended) {
    await new Promise((wake) => setTimeout(wake, askMillis));
    const { posting } = progress; // then the server may not have the file yet
    await ask(url, {}).then(take, (error: unknown) => {
      if (!posting) fail(error);
    });
  }
}
