import { distance } from "fastest-levenshtein";
import { serverFlags, variableOf } from "@quorate/config";

const editsMax = 2;
const prefix = /^(ETCD|QUORATE)_/;

const known = serverFlags.map((flag) => variableOf(flag.name));

export const isSetting = (name: string): boolean => known.includes(name);

/** Returns the variable of the server that `name` resembles. Undefined if `name` is one, or is unlike all of them. */
export function meantVariable(name: string): string | undefined {
  if (isSetting(name)) return undefined;
  const typed = name.toUpperCase();
  // Single words such as `DEBUG` belong to other programs.
  const prefixed = typed.includes("_") ? known.find((one) => one.replace(prefix, "") === typed) : undefined;
  const [nearest = ""] = known.toSorted((a, b) => distance(typed, a) - distance(typed, b));
  return prefixed ?? (distance(typed, nearest) <= editsMax ? nearest : undefined);
}
