// The lines from stand-ins to their homes, drawn over the element around them once it is laid out.
import { useEffect, useRef, useState } from "preact/hooks";
import type { Island } from "../model/islands";

/** More lines would hide the map: then only the pod under the pointer has one. */
const linesMax = 40;

/** By offsets, which do not move while a node glides. */
function boxOf(element: HTMLElement, chart: HTMLElement) {
  let [left, top] = [0, 0];
  for (let at: Element | null = element; at instanceof HTMLElement && at !== chart; at = at.offsetParent) {
    left += at.offsetLeft;
    top += at.offsetTop;
  }
  return { left, right: left + element.offsetWidth, top, y: top + element.offsetHeight / 2 };
}

function lineOf(block: HTMLElement, chart: HTMLElement) {
  const home = chart.querySelector<HTMLElement>(`[data-node="${CSS.escape(block.dataset.home ?? "")}"]`);
  const host = block.closest<HTMLElement>("[data-node]");
  if (!home || !host) return [];
  const [from, via, to] = [boxOf(block, chart), boxOf(host, chart), boxOf(home, chart)];
  const [start, edge] = to.right <= via.left ? [from.left, via.left] : [from.right, via.right];
  const end = to.left >= via.right ? to.left : to.right;
  const bend = Math.abs(end - edge) < 4 ? edge + 22 : (edge + end) / 2; // one above the other: along the shore
  // Neighbours leave at different heights. All arrive beside the home's name, away from its own stand-ins.
  const place = [...host.querySelectorAll("[data-home]")].indexOf(block);
  from.y += (((place % 4) - 1) * block.offsetHeight) / 6;
  to.y = to.top + 18;
  const hue = [...block.classList].find((name) => name.startsWith("hue-"));
  return [
    {
      slot: block.dataset.slot,
      hue,
      x: end,
      y: to.y,
      path: `M${start} ${from.y}H${edge}C${bend} ${from.y} ${bend} ${to.y} ${end} ${to.y}`,
    },
  ];
}

export function Tethers({ islands }: { islands: Island[] }) {
  const svg = useRef<SVGSVGElement>(null);
  const [lines, setLines] = useState<ReturnType<typeof lineOf>>([]);
  const [pointed, setPointed] = useState<string>();
  useEffect(() => {
    const chart = svg.current?.parentElement;
    if (!chart) return;
    const resizes = new ResizeObserver(() => {
      const blocks = [...chart.querySelectorAll<HTMLElement>("[data-home]")];
      setLines(
        blocks
          .filter((block) => blocks.length <= linesMax || block.dataset.slot === pointed)
          .flatMap((block) => lineOf(block, chart)),
      );
    });
    resizes.observe(chart); // which reports once at the start
    const listening = new AbortController();
    const point = ({ target }: Event) => setPointed((target as Element).closest<HTMLElement>("[data-slot]")?.dataset.slot);
    for (const type of ["pointerover", "focusin"]) chart.addEventListener(type, point, { signal: listening.signal });
    return () => {
      resizes.disconnect();
      listening.abort();
    };
  }, [islands, pointed]);
  return (
    <svg ref={svg} class="tethers" aria-hidden="true">
      {lines.map(({ slot, hue = "", path, x, y }, i) => (
        <g key={i} class={`${hue} ${slot === pointed ? "pointed" : ""}`}>
          <path d={path} />
          <circle cx={x} cy={y} r={4} />
        </g>
      ))}
    </svg>
  );
}
