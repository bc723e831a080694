// Finds a field by the name that conflicts give it: spec.containers[name=web].image, metadata.labels[a.io/b].

type Container = Record<string, unknown>;
const isContainer = (value: unknown): value is Container => typeof value === "object" && value !== null;

function keyIn(parent: Container, step: string): string | undefined {
  if (!Array.isArray(parent)) return step;
  const wanted = step.split(",").map((pair) => pair.split("="));
  const fits = (item: unknown) =>
    wanted.every(
      ([name = "", value]) => JSON.stringify((isContainer(item) ? item[name] : item) ?? null).replaceAll('"', "") === value,
    );
  return parent.filter(fits).length === 1 ? String(parent.findIndex(fits)) : undefined;
}

/** Where a field is in an object; undefined if the way to it is missing or ambiguous. */
export function locate(object: unknown, field: string): { parent: Container; key: string } | undefined {
  let place;
  let value = object;
  for (const [plain, bracketed] of field.matchAll(/\[([^\]]*)\]|[^.[]+/g)) {
    if (!isContainer(value)) return undefined;
    const key = keyIn(value, bracketed ?? plain);
    if (key === undefined || key === "__proto__") return undefined;
    place = { parent: value, key };
    value = Object.hasOwn(value, key) ? value[key] : undefined;
  }
  return place;
}
