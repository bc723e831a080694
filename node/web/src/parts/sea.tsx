// The map of the home page.
import { Component, Fragment, createContext } from "preact";
import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import { namesOf } from "../model/islands";
import type { Block, Host, Island } from "../model/islands";
import { gaugesOf, percent } from "../model/use";
import type { Use } from "../model/use";
import { all, statusOf } from "../model/view";
import type { View } from "../model/view";
import { list, plural } from "../model/words";
import { Legend, PodBlock } from "./block";
import { Badge, Since, linkTo } from "./common";
import { Tethers } from "./tethers";
import { Meter } from "./use";

/** Beyond these, blocks are drawn small and without names. */
const roomy = { hosts: 16, blocks: 160 };
/** All blocks make room for the longest name, up to this length, so that their widths stay comparable. */
const lettersMax = 10;

interface HostProps {
  host: Host;
  small: boolean;
  as?: string;
}

const sameBlock = (a: Block, b?: Block) => a.pod === b?.pod && a.role === b.role && a.home === b.home && a.copies === b.copies;

const UseContext = createContext<Use | undefined>(undefined);

/** What a node really uses. A new measurement draws only this again. */
function Load({ node }: { node: string }) {
  const use = useContext(UseContext)?.nodes.get(node);
  if (!use) return null;
  return (
    <div class="loads">
      {gaugesOf(use).map(({ name, used, total }) => (
        <span key={name} class="load">
          {name} {percent(used, total)}
          <Meter used={used} total={total} />
        </span>
      ))}
    </div>
  );
}

class HostCard extends Component<HostProps> {
  // One pod of thousands changes: only its node is drawn again.
  override shouldComponentUpdate({ host, small, as }: HostProps) {
    const { host: was, ...rest } = this.props;
    const same = small === rest.small && as === rest.as && host.member === was.member && host.lastHeard === was.lastHeard;
    return !same || host.blocks.length !== was.blocks.length || !host.blocks.every((block, i) => sameBlock(block, was.blocks[i]));
  }

  override render({ host, small, as }: HostProps) {
    const { name, member, blocks, lastHeard } = host;
    const draw = (standIns: boolean) =>
      blocks
        .filter(({ role }) => (role === "stand-in") === standIns)
        .map((block) => <PodBlock key={`${block.pod.namespace}/${block.pod.name}`} block={block} as={as} small={small} />);
    return (
      <li class={`host ${member?.state ?? ""}`} data-node={name}>
        <div class="host-head">
          <a href={linkTo({ page: "overview", of: name })}>{name}</a>
          {member && member.state !== "alive" ? (
            <small>
              {lastHeard ? (
                <>
                  last seen <Since time={lastHeard} /> ago
                </>
              ) : (
                "not seen yet"
              )}
            </small>
          ) : (
            small && <small>{plural(blocks.length, "pod")}</small>
          )}
          {!small && <Load node={name} />}
        </div>
        <div class="cargo" aria-hidden={small}>
          <div class="blocks">{draw(false)}</div>
          <div class="blocks guests">{draw(true)}</div>
        </div>
      </li>
    );
  }
}

function Shore({ view, island, small }: { view: View; island: Island; small: boolean }) {
  const { witness, majority, hosts } = island;
  const status = witness && statusOf(witness);
  const far = witness === view ? undefined : witness?.node;
  return (
    <section
      class={`island ${!witness ? "silent" : majority || !status ? "major" : "minor"}`}
      style={{ flexGrow: small ? hosts.length : 1 }}
    >
      <header>
        <h2>{list(namesOf(island)) || "No pods"}</h2>
        {status && (
          <Badge tone={majority ? "good" : "warn"}>
            {majority ? "Majority" : "No majority"}: {status.reached} of {status.counted}
          </Badge>
        )}
        {!witness && <Badge>Down or cut off</Badge>}
        <small>
          {!witness ? `as ${view.node} last saw it` : far ? `as ${far} sees it, asked directly` : `as ${view.node} sees it`}
        </small>
      </header>
      <ul class="hosts">
        {hosts.map((host) => (
          <HostCard key={host.name} host={host} small={small} as={far} />
        ))}
      </ul>
    </section>
  );
}

const glideMillis = 700;

const cardsIn = (chart: HTMLElement | null) =>
  [...(chart?.querySelectorAll<HTMLElement>("[data-node]") ?? [])].map((card) => ({
    card,
    node: card.dataset.node,
    x: card.offsetLeft,
    y: card.offsetTop,
  }));

/** When the islands change, nodes glide from where they were: a cut opens, a heal closes. */
function useGlide(shape: string) {
  const chart = useRef<HTMLDivElement>(null);
  const drawn = useRef(shape);
  const before = new Map(cardsIn(drawn.current === shape ? null : chart.current).map((place) => [place.node, place]));
  useLayoutEffect(() => {
    drawn.current = shape;
    if (before.size === 0 || matchMedia("(prefers-reduced-motion: reduce)").matches) return;
    for (const { card, node, x, y } of cardsIn(chart.current)) {
      const was = before.get(node);
      if (!was || Math.abs(y - scrollY) > innerHeight || (was.x === x && was.y === y)) continue;
      card.animate({ translate: [`${was.x - x}px ${was.y - y}px`, "0 0"] }, { duration: glideMillis, easing: "ease-in-out" });
    }
  }, [shape]);
  return chart;
}

export function Sea({ view, islands, use }: { view: View; islands: Island[]; use?: Use }) {
  const hosts = islands.flatMap((island) => island.hosts);
  const small = hosts.length > roomy.hosts || hosts.reduce((sum, host) => sum + host.blocks.length, 0) > roomy.blocks;
  const letters = small ? 0 : Math.max(3, ...all(view.workloads).map(({ name }) => name.length));
  const chart = useGlide(islands.map(namesOf).join("|"));
  return (
    <div class="sea">
      <div
        ref={chart}
        style={{ "--letters": Math.min(letters, lettersMax), "--rifts": islands.length - 1 }}
        class={`chart ${small ? "dense" : "roomy"} ${islands.length > 1 ? "apart" : ""}`}
      >
        {islands.map((island, i) => (
          <Fragment key={i}>
            {i > 0 && (
              <div class="rift">
                <span>no contact</span>
              </div>
            )}
            <UseContext.Provider value={use}>
              <Shore view={view} island={island} small={small} />
            </UseContext.Provider>
          </Fragment>
        ))}
        <Tethers islands={islands} />
      </div>
      <Legend />
    </div>
  );
}
