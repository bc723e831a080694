import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { useAsk } from "../api/ask";
import { holon } from "../api/http";
import type { Image } from "../model/data";
import { indexOf, indexOfAsked, search } from "../model/search";
import type { Hit } from "../model/search";
import type { ClusterEvent } from "../model/timeline";
import type { View } from "../model/view";
import { Dialog, linkTo } from "./common";
import { Icon } from "./icon";

export function Search({ view }: { view: View }) {
  const [open, setOpen] = useState(false);
  useLayoutEffect(() => {
    const onKey = (e: KeyboardEvent) => {
      if (
        e.key !== "/" ||
        (e.target instanceof Element && e.target.closest("textarea, dialog, input[type=text], input[type=search]"))
      )
        return;
      e.preventDefault();
      setOpen(true);
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  return (
    <>
      <button onClick={() => setOpen(true)} aria-label="Search" aria-keyshortcuts="/">
        <Icon name="search" />
        <span class="wide">
          Search <kbd aria-hidden="true">/</kbd>
        </span>
      </button>
      {open && <Palette view={view} close={() => setOpen(false)} />}
    </>
  );
}

function Palette({ view, close }: { view: View; close: () => void }) {
  const index = useMemo(() => indexOf(view), []); // as of now, so that no hit moves under the cursor
  const [{ query, at }, setState] = useState({ query: "", at: 0 });
  const images = useAsk<{ items: Image[] | null }>(view.node, `${holon}/images`, []).value?.items;
  const events = useAsk<{ items: ClusterEvent[] }>(view.node, "/api/v1/events", []).value?.items;
  const asked = useMemo(() => indexOfAsked(images ?? [], events ?? []), [images, events]);
  const hits = search([...index, ...asked], query);
  useLayoutEffect(() => {
    document.getElementById(`hit-${at}`)?.scrollIntoView({ block: "nearest" });
  }, [at]);
  const go = (hit: Hit) => {
    location.hash = linkTo(hit.route);
    close();
  };
  const onKey = (e: KeyboardEvent) => {
    const [hit, step] = [hits[at], { ArrowDown: 1, ArrowUp: -1 }[e.key]];
    if (hit && e.key === "Enter") go(hit);
    else if (hit && step) setState({ query, at: (at + step + hits.length) % hits.length });
    else return;
    e.preventDefault();
  };
  return (
    <Dialog label="Search" onClose={close}>
      <div class="palette">
        <input
          role="combobox"
          aria-label="Search"
          aria-expanded={hits.length > 0}
          aria-controls="hits"
          aria-activedescendant={hits.length ? `hit-${at}` : undefined}
          placeholder="Workloads, pods, nodes, Services, labels…"
          value={query}
          onInput={(e) => setState({ query: e.currentTarget.value, at: 0 })}
          onKeyDown={onKey}
        />
        <ul id="hits" role="listbox" aria-label="Results" hidden={hits.length === 0}>
          {hits.map((hit, i) => (
            <li key={i} id={`hit-${i}`} role="option" aria-selected={i === at} onClick={() => go(hit)}>
              <small>{hit.kind}</small>
              <b>{hit.name}</b>
              <small>{hit.detail}</small>
            </li>
          ))}
        </ul>
        {hits.length === 0 && <p role="status">Nothing on these pages matches.</p>}
      </div>
    </Dialog>
  );
}
