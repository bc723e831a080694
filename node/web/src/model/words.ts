// How numbers, times and names are spelled.
import type { Edit, Pod, Ref } from "./view";

export const plural = (n: number, thing: string) => `${n.toLocaleString("en")} ${thing}${n === 1 ? "" : "s"}`;

export function list(names: readonly string[], most = 5): string {
  return names.length > most ? `${names.slice(0, most - 1).join(", ")} and ${names.length - most + 1} more` : names.join(", ");
}

export function duration(millis: number): string {
  const seconds = Math.max(Math.floor(millis / 1000), 0);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} d`;
}

export function bytes(n: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
  return `${Number((n / 1024 ** power).toFixed(1))} ${units[power] ?? ""}`;
}

const timeOfDay = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
export const clock = (time: number) => timeOfDay.format(time);

const day = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });
/** With the day, unless that is today. */
export const dayAndClock = (time: number) =>
  new Date(time).toDateString() === new Date().toDateString() ? clock(time) : `${day.format(time)} ${clock(time)}`;

export const cores = (millis: number) =>
  `${Number((millis / 1000).toFixed(millis < 100 ? 3 : 2))} ${millis === 1000 ? "core" : "cores"}`;

export const capital = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);

export function nameOf({ namespace, name }: { namespace?: string; name: string }): string {
  return namespace && namespace !== "default" ? `${namespace}/${name}` : name;
}

export const titleOf = (ref: Omit<Ref, "resource">) => `${ref.kind} ${nameOf(ref)}`;

/** The name in a key of the form RESOURCE/NAMESPACE/NAME. */
export function workloadName(key: string): string {
  const [, namespace, name = ""] = key.split("/");
  return nameOf({ namespace, name });
}

/** The slots of a DaemonSet have numbers that mean nothing to people, and a bare pod has only one. */
export const isNumbered = (key: string) => !key.startsWith("daemonsets.") && !key.startsWith("pods/");
export const replicaName = (key: string, slot: number) => workloadName(key) + (isNumbered(key) ? ` #${slot}` : "");

export const podState = (pod: Pod) => (pod.ready ? "Ready" : (pod.reason ?? pod.phase));
export const editResult = (edit: Edit) => edit.value ?? `(${edit.action})`;

/** 0, 1, 2, 5 become "#0–2, #5". */
export function ranges(numbers: readonly number[]): string {
  const runs: [number, number][] = [];
  for (const n of numbers.toSorted((a, b) => a - b)) {
    const last = runs.at(-1);
    if (last?.[1] === n - 1) last[1] = n;
    else runs.push([n, n]);
  }
  return list(runs.map(([from, to]) => (from === to ? `#${from}` : `#${from}–${to}`)));
}
