// Follows the views of nodes: one stream for each node that the page shows, and none while the page is hidden.
import { useLayoutEffect, useState } from "preact/hooks";
import { applyFrame } from "../model/view";
import type { Frame, View } from "../model/view";
import { Refusal, holon, messageOf, stream } from "./http";

const connectMillis = 8000;
/** A node sends a heartbeat every 10 s. */
const silenceMillis = 25_000;
const retryMillis = { first: 500, most: 10_000 };

export interface Answer {
  /** The last that was heard, also after a failure. */
  view?: View;
  failure?: { message: string; since: number; signedOut: boolean };
}

class Feed {
  answer: Answer = {};
  readonly listeners = new Set<() => void>();
  private attempt?: AbortController;
  private timer?: number;
  private pause = retryMillis.first;

  constructor(private readonly node: string) {}

  start() {
    this.stop();
    if (document.hidden) return;
    const { signal } = (this.attempt = new AbortController());
    this.read(signal).catch((error: unknown) => {
      if (!signal.aborted) this.fail(error);
    });
  }

  stop() {
    this.attempt?.abort();
    clearTimeout(this.timer);
  }

  private async read(signal: AbortSignal) {
    let view: View | undefined;
    let rest = "";
    this.expectWithin(connectMillis);
    await stream(this.node, `${holon}/view?watch=1`, signal, (text) => {
      this.expectWithin(silenceMillis);
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines.filter(Boolean)) view = applyFrame(view, JSON.parse(line) as Frame, Date.now());
      if (view && view !== this.answer.view) this.publish({ view });
      this.pause = retryMillis.first;
    });
    throw new Error("the node has closed the connection");
  }

  private expectWithin(millis: number) {
    clearTimeout(this.timer);
    this.timer = window.setTimeout(() => this.fail(new Error("the connection has timed out")), millis);
  }

  private fail(error: unknown) {
    this.stop();
    this.timer = window.setTimeout(() => this.start(), this.pause);
    this.pause = Math.min(2 * this.pause, retryMillis.most);
    const code = error instanceof Refusal ? error.code : 0;
    const message = code === 404 ? "its version of holon has no console" : messageOf(error);
    if (message === this.answer.failure?.message) return;
    this.publish({
      view: this.answer.view,
      failure: { message, since: this.answer.failure?.since ?? Date.now(), signedOut: code === 401 || code === 403 },
    });
  }

  private publish(answer: Answer) {
    this.answer = answer;
    for (const listener of this.listeners) listener();
  }
}

const feeds = new Map<string, Feed>();
document.addEventListener("visibilitychange", () => feeds.forEach((feed) => feed.start()));

function follow(node: string, listener: () => void): () => void {
  const feed = feeds.get(node) ?? new Feed(node);
  if (!feeds.has(node)) feed.start();
  feeds.set(node, feed);
  feed.listeners.add(listener);
  return () => {
    feed.listeners.delete(listener);
    // Later, because the same render may follow the node again.
    queueMicrotask(() => {
      if (feed.listeners.size > 0) return;
      feed.stop();
      feeds.delete(node);
    });
  };
}

export const answerOf = (node: string): Answer => feeds.get(node)?.answer ?? {};

/** Keeps nodes followed, and renders again when one of them has news. */
export function useFeeds(nodes: string[]): Answer[] {
  const [, setCount] = useState(0);
  useLayoutEffect(() => {
    const stops = nodes.map((node) => follow(node, () => setCount((count) => count + 1)));
    return () => stops.forEach((stop) => stop());
  }, [nodes.join()]);
  return nodes.map(answerOf);
}
