// A pod as a block: as wide as the CPU and as tall as the memory that it requests, on a logarithmic scale.
import { slotKey } from "../model/islands";
import type { Block } from "../model/islands";
import { isFinished } from "../model/view";
import { bytes, isNumbered, podState } from "../model/words";
import { linkTo } from "./common";

const hueCount = 6;

/** The same on every node. Colour only helps the eye: blocks have names, too. */
export function hueOf(workload: string): string {
  let hash = 0;
  for (const letter of workload.slice(workload.lastIndexOf("/") + 1)) hash = (hash * 38 + letter.charCodeAt(0)) % 65_521;
  return `hue-${hash % hueCount}`;
}

/** 0 for least and below, 1 for 256 times as much and above. */
const scaled = (amount: number, least: number) => Math.min(Math.log2(Math.max(amount / least, 1)) / 8, 1).toFixed(2);

function noteOf({ pod, role, home = "" }: Block): string {
  if (role === "unheard") return "unknown";
  if (!pod.ready) return podState(pod);
  return role === "stand-in" ? `for ${home}` : "";
}

export function PodBlock({ block, as, small }: { block: Block; as?: string; small?: boolean }) {
  const { pod, role, copies } = block;
  const standsIn = role === "stand-in" ? block.home : undefined;
  const shared = {
    class: `block ${hueOf(pod.workload)} ${role}${pod.ready || isFinished(pod) || role === "unheard" ? "" : " unready"}`,
    style: { "--cpu": scaled(pod.cpuMillis, 10), "--memory": scaled(pod.memoryBytes, 16 << 20) },
    title:
      `${pod.name}: ${podState(pod)}${standsIn ? `, stands in for ${standsIn}` : ""}, ` +
      `requests ${pod.cpuMillis}m CPU and ${bytes(pod.memoryBytes)}`,
    "data-slot": slotKey(pod),
    "data-home": standsIn,
  };
  if (small) return <i {...shared} />;
  return (
    <a {...shared} href={linkTo({ page: "workloads", of: pod.workload, pod: pod.name, ...(as && { as }) })}>
      <b>
        <span>{pod.workload.split("/")[2]}</span>
        {isNumbered(pod.workload) && ` #${pod.slot}`}
      </b>
      {noteOf(block) && <small>{noteOf(block)}</small>}
      {copies > 1 && <span class="copies">×{copies}</span>}
    </a>
  );
}

export function Legend() {
  return (
    <ul class="legend" aria-label="Legend">
      <li>
        <i class="block" /> pod on its home node
      </li>
      <li>
        <i class="block stand-in" /> stand-in: a temporary copy, with a line to its home
      </li>
      <li>
        <span class="copies">×2</span> runs on both sides
      </li>
      <li>
        <i class="block unheard" /> not heard of
      </li>
      <li>
        <i class="block unready" /> not ready
      </li>
      <li>wider: requests more CPU · taller: more memory</li>
    </ul>
  );
}
