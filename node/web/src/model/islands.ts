// Who reaches whom and what runs where, from one node's view and those of witnesses beyond its reach.
import { all, groupBy, isFinished, isLost, localTime, memberNames, naturally, statusOf } from "./view";
import type { Member, Pod, View } from "./view";

export interface Block {
  pod: Pod;
  /** unheard: nobody who reaches its node could be asked. */
  role: "home" | "stand-in" | "unheard";
  home?: string;
  /** On how many islands its slot is known to run. */
  copies: number;
}

export interface Host {
  name: string;
  member?: Member;
  lastHeard?: number;
  blocks: Block[];
}

export interface Island {
  /** Whose account this is. Without one, the nodes may be down or on any number of islands. */
  witness?: View;
  majority: boolean;
  hosts: Host[];
}

export const slotKey = (pod: Pod) => `${pod.workload}#${pod.slot}`;
export const namesOf = (island: Island) => island.hosts.map((host) => host.name);
const reaches = (view: View, node: string) => view.members.has(node) && !isLost(view, node);

/** A browser opens six connections to one address, and the page needs two for itself. */
const witnessesMax = 4;

/** Picks the nodes to ask: one for each island beyond reach. Those that fail stay on the list and are tried again. */
export function chooseWitnesses(view: View, answerOf: (node: string) => View | "failed" | undefined): string[] {
  const chosen: string[] = [];
  const heard = [view];
  for (const node of memberNames(view)) {
    if (heard.some((witness) => reaches(witness, node))) continue;
    const answer = answerOf(node);
    if (chosen.push(node) === witnessesMax || !answer) break;
    if (answer !== "failed") heard.push(answer);
  }
  return chosen;
}

export function blocksOf(view: View, pods: Pod[]): Block[] {
  const slots = new Map(
    [...view.workloads].map(([key, workload]) => [key, new Map(workload.slots.map((slot) => [slot.index, slot]))]),
  );
  return pods.map((pod) => {
    const slot = slots.get(pod.workload)?.get(pod.slot);
    const role = pod.reason === "NodeUnreachable" ? "unheard" : pod.node && slot?.standIn === pod.node ? "stand-in" : "home";
    return { pod, role, home: slot?.home, copies: 1 };
  });
}

const inOrder = ({ pod: a }: Block, { pod: b }: Block) =>
  a.workload === b.workload ? a.slot - b.slot : a.workload < b.workload ? -1 : 1;

function islandOf(view: View, witness: View | undefined, names: string[]): Island {
  const source = witness ?? view;
  const here = new Set(names);
  const pods = all(source.pods).filter((pod) => here.has(pod.node ?? "") && !isFinished(pod));
  const blocks = groupBy(blocksOf(source, pods), (block) => block.pod.node ?? "");
  const hosts = names.map((name) => {
    const heard = view.members.get(name)?.lastHeard;
    return {
      name,
      member: source.members.get(name),
      lastHeard: heard ? localTime(view, heard) : undefined,
      blocks: blocks.get(name)?.sort(inOrder) ?? [],
    };
  });
  return { witness, majority: !!witness && !!statusOf(witness)?.majorityView, hosts };
}

const blocksOn = (island: Island) => island.hosts.flatMap((host) => host.blocks);
const runs = (block: Block) => block.pod.phase === "Running";

/** The first island is that of the view's own node. */
export function islandsOf(view: View, witnesses: View[]): Island[] {
  // A user who may not see the members still sees where his own pods are.
  const names = view.members.size
    ? memberNames(view)
    : [...new Set(all(view.pods).flatMap((pod) => pod.node ?? []))].sort(naturally);
  const islands = [
    islandOf(
      view,
      view,
      names.filter((name) => !isLost(view, name)),
    ),
  ];
  let rest = names.filter((name) => isLost(view, name));
  for (const witness of witnesses) {
    if (!rest.includes(witness.node)) continue;
    islands.push(
      islandOf(
        view,
        witness,
        rest.filter((name) => reaches(witness, name)),
      ),
    );
    rest = rest.filter((name) => !reaches(witness, name));
  }
  if (islands.length > 1) countCopies(islands);
  return rest.length ? [...islands, islandOf(view, undefined, rest)] : islands;
}

function countCopies(islands: Island[]) {
  const running = islands.map((island) => blocksOn(island).filter(runs));
  const slots = running.map((blocks) => new Set(blocks.map((block) => slotKey(block.pod))));
  for (const block of running.flat()) block.copies = slots.filter((set) => set.has(slotKey(block.pod))).length;
}

export interface Doubled {
  workload: string;
  slots: number[];
}

/** The replicas that run on several islands, and those that do if their unheard homes are still up. */
export function doubledOn(islands: Island[]): { surely: Doubled[]; perhaps: Doubled[] } {
  const blocks = islands.flatMap(blocksOn).filter(runs);
  const unheard = new Set(blocks.filter((block) => block.role === "unheard").map((block) => slotKey(block.pod)));
  const gather = (some: Block[]) =>
    [...groupBy(some.sort(inOrder), (block) => block.pod.workload)].map(([workload, group]) => ({
      workload,
      slots: [...new Set(group.map((block) => block.pod.slot))],
    }));
  return {
    surely: gather(blocks.filter((block) => block.copies > 1)),
    perhaps: gather(blocks.filter((block) => block.copies === 1 && block.role !== "unheard" && unheard.has(slotKey(block.pod)))),
  };
}

export interface Reach {
  node: string;
  unreachable?: string[];
}

/** Nodes of the view's own island that cannot reach another node of it. */
export function brokenLinks(view: View, answers: Reach[]): Required<Reach>[] {
  return answers
    .map(({ node, unreachable = [] }) => ({ node, unreachable: unreachable.filter((other) => reaches(view, other)) }))
    .filter(({ node, unreachable }) => reaches(view, node) && unreachable.length > 0);
}
