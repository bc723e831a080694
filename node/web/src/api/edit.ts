// Changes an object to a YAML text, unless somebody else has changed it meanwhile.
import { lastApplied, written } from "../model/yaml";
import type { Stored } from "../model/yaml";
import { Refusal, call, send, urlOf } from "./http";

/** The status of an object changes its resourceVersion too, so a refusal for that alone is tried again. */
const attempts = 5;

export class Overtaken extends Error {
  constructor(readonly current: Stored) {
    super("it has been changed since you opened it, so nothing was saved");
  }
}

async function unchanged(node: string, path: string, base: Stored): Promise<Stored> {
  const current = await call<Stored>(node, path);
  if (current.metadata.uid !== base.metadata.uid || written(current) !== written(base)) throw new Overtaken(current);
  return current;
}

export interface Reviewed {
  /** What the node would store. */
  next: Stored;
  warnings?: string;
}

export async function review(node: string, path: string, base: Stored, text: string): Promise<Reviewed> {
  if (/\S[^]*^---[^]*^[^#\s]/m.test(text)) throw new Error("the text must have one object; use Deploy for several");
  await unchanged(node, path, base);
  const url = urlOf(node, `${path}?dryRun=All&fieldValidation=Strict`);
  const response = await send(url, { method: "PUT", type: "application/yaml", body: text });
  const warnings = response.headers
    .get("Warning")
    ?.replace(/(?:^|, )299 \S+ "((?:[^"\\]|\\.)*)"/g, "$1. ")
    .replace(/\\(.)/g, "$1");
  return { next: (await response.json()) as Stored, warnings };
}

export async function save(node: string, path: string, base: Stored, next: Stored): Promise<Stored> {
  for (let attempt = 1; ; attempt++) {
    const { uid, resourceVersion, annotations } = (await unchanged(node, path, base)).metadata;
    const kept = { ...next.metadata.annotations, [lastApplied]: annotations?.[lastApplied] };
    const metadata = { ...next.metadata, uid, resourceVersion, annotations: kept, managedFields: undefined };
    try {
      return await call<Stored>(node, path, { method: "PUT", body: { ...next, metadata } });
    } catch (error) {
      if (!(error instanceof Refusal && error.code === 409) || attempt === attempts) throw error;
    }
  }
}
