// Questions whose answers are not part of a view. They are asked again when the view changes.
import { useEffect, useRef, useState } from "preact/hooks";
import { call, messageOf } from "./http";

const restMillis = 1500;

export interface Asked<T> {
  value?: T;
  error?: string;
}

/** Gets a path, if there is one, and again when a cause changes: one request at a time, with a rest after each. */
export function useAsk<T>(node: string, path: string | undefined, causes: unknown[]): Asked<T> {
  const question = `${node} ${path ?? ""}`;
  const [answer, setAnswer] = useState<Asked<T> & { question?: string }>({});
  const again = useRef<() => void>();
  useEffect(() => again.current?.(), causes);
  useEffect(() => {
    if (!path) return;
    let state: "idle" | "busy" | "due" | "over" = "idle";
    const rested = () => {
      if (state === "due") void ask();
      else if (state === "busy") state = "idle";
    };
    const take = (asked: Asked<T>) => {
      if (state !== "over") setAnswer({ ...asked, question });
      setTimeout(rested, restMillis);
    };
    const ask = async () => {
      state = "busy";
      take(
        await call<T>(node, path).then(
          (value) => ({ value }),
          (error: unknown) => ({ error: messageOf(error) }),
        ),
      );
    };
    again.current = () => {
      if (state === "idle") void ask();
      else if (state === "busy") state = "due";
    };
    void ask();
    return () => {
      state = "over";
    };
  }, [question]);
  return answer.question === question ? answer : {};
}

/** A cause that changes at intervals while the page is visible, for what changes without the view: measurements and progress. */
export function useTick(millis: number | false): number {
  const [tick, setTick] = useState(0);
  useEffect(() => {
    if (!millis) return;
    const next = () => {
      if (!document.hidden) setTick((count) => count + 1);
    };
    const timer = setInterval(next, millis);
    document.addEventListener("visibilitychange", next);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", next);
    };
  }, [millis]);
  return tick;
}
