// The lines of several logs, in the order of their times.

export interface Line {
  /** In UTC with nine decimals, so that it sorts as text; empty if the line has none. */
  stamp: string;
  source: string;
  text: string;
}

export const linesMax = 10_000;
export const lineCharsMax = 16_000;
const escapes = /\x1b\[[0-9;?]*[A-Za-z]/g;

/** Reads a line that was asked for with timestamps=true. */
export function parseLine(source: string, raw: string): Line {
  const [lead = "", seconds, fraction = "", zone] = /^(\d{4}-\d\d-\d\dT[\d:]{8})(?:\.(\d+))?(Z|[+-]\d\d:\d\d) ?/.exec(raw) ?? [];
  const time = Date.parse(`${seconds ?? ""}${zone ?? ""}`);
  const stamp = Number.isNaN(time) ? "" : `${new Date(time).toISOString().slice(0, 19)}.${fraction.padEnd(9, "0")}Z`;
  return { stamp, source, text: raw.slice(lead.length, lead.length + lineCharsMax).replace(escapes, "") };
}

/** The newest lines of both. Lines of the same time keep their order. */
export const merge = (lines: Line[], more: Line[]) =>
  lines
    .concat(more)
    .sort((a, b) => Number(a.stamp > b.stamp) - Number(a.stamp < b.stamp))
    .slice(-linesMax);

/** Splits a text at a query, in any case: the odd parts are the matches. */
export const splitAt = (text: string, query: string) =>
  query ? text.split(new RegExp(`(${query.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")})`, "i")) : [text];
