import { useMemo } from "preact/hooks";
import { indexed } from "../model/use";
import type { Usage, Use } from "../model/use";
import type { View } from "../model/view";
import { useAsk, useTick } from "./ask";
import type { Asked } from "./ask";
import { holon } from "./http";

/** Each request asks every node, so a large cluster is asked less often. */
const restMillis = (view: View) => Math.max(10_000, 200 * view.members.size);

/** The present use of all nodes and workloads; with a query, the history of some. */
export function useUse(view: View, query?: Record<string, string>): Asked<Use> {
  const path = `${holon}/usage${query ? `?${new URLSearchParams(query).toString()}` : ""}`;
  const { value, error } = useAsk<Usage>(view.node, path, [useTick(restMillis(view))]);
  return { value: useMemo(() => value && indexed(value), [value]), error };
}
