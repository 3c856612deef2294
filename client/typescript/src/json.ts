// JSON in which an integer beyond 2^53 is a bigint. JSON.parse and JSON.stringify see such a number
// as a string that begins with a random marker.
import { randomUUID } from "node:crypto";

const marker = randomUUID();
const marked = new RegExp(`"${marker}(-?\\d+)"`, "g");
const token = /"|\\.|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

export function parse(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  let inString = false;
  const quoted = text.replace(token, (found) => {
    if (found === '"') inString = !inString;
    const isLarge = !inString && /^-?\d+$/.test(found) && !Number.isSafeInteger(Number(found));
    return isLarge ? `"${marker}${found}"` : found;
  });
  return JSON.parse(quoted, (_, value: unknown) =>
    typeof value === "string" && value.startsWith(marker) ? BigInt(value.slice(marker.length)) : value,
  );
}

/** Throws a TypeError where JSON.stringify would store null, or nothing. */
export function stringify(value: unknown): string {
  const text = JSON.stringify(value, (_, part: unknown) => {
    if (typeof part === "number" && !Number.isFinite(part)) throw new TypeError(`${part} is not JSON`);
    return typeof part === "bigint" ? `${marker}${part.toString()}` : part;
  }) as string | undefined;
  if (text === undefined) throw new TypeError(`a value of type ${typeof value} is not JSON`);
  return text.replace(marked, "$1");
}
