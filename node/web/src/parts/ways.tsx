import type { Way } from "../model/ports";
import { plural } from "../model/words";

/** Links to published ports. With most, only the first few, without their kinds. */
export function Ways({ ways, most }: { ways: Way[]; most?: number }) {
  if (ways.length === 0) return null;
  const rest = ways.length - (most ?? Infinity);
  return (
    <ul class="ways">
      {ways.slice(0, most).map(({ kind, text, url }) => (
        <li key={text}>
          {url ? (
            <a href={url} target="_blank" rel="noreferrer" title={kind}>
              {text}
            </a>
          ) : (
            <code title={kind}>{text}</code>
          )}{" "}
          {!most && <small>{kind}</small>}
        </li>
      ))}
      {rest > 0 && (
        <li>
          <small>and {plural(rest, "other")}</small>
        </li>
      )}
    </ul>
  );
}
