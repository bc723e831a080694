// Writes objects as YAML, and compares such texts. Reading YAML is left to the node.

const plain = /^(?:[A-Za-z_/](?:[\w./@+=-]|:(?=\w))*|[1-9]\d*(?:m|[KMGT]i?|%))$/;
const reserved = /^(?:y|n|yes|no|on|off|true|false|null)$/i;
/** What YAML takes for a line end, or does not allow as it is. JSON escapes only some of these. */
const unprintable = /[^\t\n -~\u00a0-\u2027\u202a-\ufefe\uff00-\ufffd]/g;

function scalar(value: unknown): string {
  if (typeof value === "string" && plain.test(value) && !reserved.test(value)) return value;
  return JSON.stringify(value).replace(unprintable, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

const isNested = (value: unknown): value is object =>
  typeof value === "object" && value !== null && Object.keys(value).length > 0;
const indent = (line: string) => line && `  ${line}`;

/** The lines of a value that follows a key or a dash. */
function after(lead: string, value: unknown): string[] {
  if (typeof value === "string" && /^\S.*\n/.test(value) && /\S\n?$/.test(value) && value.search(unprintable) < 0)
    return [`${lead} |${value.endsWith("\n") ? "" : "-"}`, ...value.replace(/\n$/, "").split("\n").map(indent)];
  if (!isNested(value)) return [`${lead} ${scalar(value)}`];
  if (lead === "-") return linesOf(value).map((line, i) => (i ? indent(line) : `- ${line}`));
  return [lead, ...(Array.isArray(value) ? linesOf(value) : linesOf(value).map(indent))];
}

function linesOf(value: object): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => after("-", item));
  return Object.entries(value)
    .filter(([, inner]) => inner !== undefined)
    .sort(([a], [b]) => rankOf(a) - rankOf(b) || (a < b ? -1 : 1))
    .flatMap(([key, inner]) => after(`${scalar(key)}:`, inner));
}

const leading = ["apiVersion", "kind", "name", "namespace", "metadata"];
const rankOf = (key: string) => (leading.includes(key) ? leading.indexOf(key) : leading.length);

export const toYAML = (object: object) => `${linesOf(object).join("\n")}\n`;

export interface Stored {
  kind: string;
  metadata: { uid?: string; resourceVersion?: string; labels?: Record<string, string>; annotations?: Record<string, string> };
}

export const lastApplied = "kubectl.kubernetes.io/last-applied-configuration";
const maintained = ["managedFields", "resourceVersion", "generation", "uid", "creationTimestamp"];

const without = (object: object, keys: string[]) =>
  Object.fromEntries(Object.entries(object).filter(([key]) => !keys.includes(key)));

/** An object without what the node and `holon apply` maintain. */
export function written(object: Stored): string {
  const annotations = without(object.metadata.annotations ?? {}, [lastApplied]);
  const metadata = { ...without(object.metadata, maintained), annotations: isNested(annotations) ? annotations : undefined };
  return toYAML({ ...without(object, ["status"]), metadata });
}

export interface DiffLine {
  /** "…" stands for unchanged lines that are left out. */
  sign: " " | "+" | "-" | "…";
  text: string;
}

const contextLines = 3;
/** Beyond this many pairs of lines, all between the first and the last change counts as changed. */
const pairsMax = 4_000_000;

function align(a: string[], b: string[]): DiffLine[] {
  const width = b.length + 1;
  const common = new Uint32Array(a.length * b.length > pairsMax ? 0 : (a.length + 1) * width);
  const at = (i: number, j: number) => common[i * width + j] ?? 0;
  for (let i = a.length - 1; i >= 0 && common.length > 0; i--)
    for (let j = b.length - 1; j >= 0; j--)
      common[i * width + j] = a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
  const lines: DiffLine[] = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (a[i] === b[j]) {
      lines.push({ sign: " ", text: a[i++] ?? "" });
      j++;
    } else if (i < a.length && (j === b.length || at(i + 1, j) >= at(i, j + 1))) lines.push({ sign: "-", text: a[i++] ?? "" });
    else lines.push({ sign: "+", text: b[j++] ?? "" });
  }
  return lines;
}

/** Empty if the texts are the same. */
export function diff(before: string, after: string): DiffLine[] {
  if (before === after) return [];
  const [a, b] = [before.replace(/\n$/, "").split("\n"), after.replace(/\n$/, "").split("\n")];
  let [head, tail] = [0, 0];
  while (head < a.length && a[head] === b[head]) head++;
  while (tail < Math.min(a.length, b.length) - head && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const same = (text: string): DiffLine => ({ sign: " ", text });
  const lines = [
    ...a.slice(0, head).map(same),
    ...align(a.slice(head, a.length - tail), b.slice(head, b.length - tail)),
    ...a.slice(a.length - tail).map(same),
  ];
  const near = (i: number) => lines.slice(Math.max(i - contextLines, 0), i + contextLines + 1).some(({ sign }) => sign !== " ");
  return lines.flatMap((line, i): DiffLine[] => (near(i) ? [line] : i === 0 || near(i - 1) ? [{ sign: "…", text: "" }] : []));
}
