// What the list of sites and the page of one site share.
import { hold, pathOf } from "../api/actions";
import { useAsk } from "../api/ask";
import { toneOf } from "../model/sites";
import type { Release, Site } from "../model/sites";
import type { View } from "../model/view";
import { capital } from "../model/words";
import { useChanges } from "./changes";
import { Badge, Since } from "./common";

/** A badge does not wrap, and a longer word would push the other columns out of sight. */
const wordMax = 20;

/** An old word has no colour, since it may no longer be true. */
export function Word({ word, old }: { word: string; old?: boolean }) {
  return (
    <Badge tone={old ? undefined : toneOf(word)}>{capital(word.length > wordMax ? `${word.slice(0, wordMax)}…` : word)}</Badge>
  );
}

export function Ago({ time }: { time: number }) {
  return (
    <span class="ago">
      <Since time={time} /> ago
    </span>
  );
}

interface HoldProps {
  view: View;
  resource: "sites" | "releases";
  of: Site | Release;
  done: () => void;
}

/** Asks the object, since a state does not tell: a held site may be failed, and a site may hold itself. */
export function Hold({ view, resource, of, done }: HoldProps) {
  const { act } = useChanges();
  const ref = { resource: `${resource}.holon.dev`, name: of.name };
  const { value } = useAsk<{ spec?: { hold?: boolean } }>(view.node, pathOf(ref), [of]);
  if (!value) return null;
  const held = !!value.spec?.hold;
  const verb = held ? "Resume" : "Hold";
  // A failed site that is held no longer halts its wave.
  const warning =
    resource === "sites" && !held ? "It gets no orders, and releases go on without it, also one that it has halted." : undefined;
  return (
    <button onClick={() => act({ title: `${verb} ${of.name}`, warning, run: () => hold(view.node, ref, !held).then(done) })}>
      {verb}
    </button>
  );
}
