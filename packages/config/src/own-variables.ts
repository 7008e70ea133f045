/** Advice for variables that are meant for the server but set no flag. */
import { serverFlags, variableOf } from "./table.ts";
import { ownFlags } from "./table-own.ts";

/** `quorate dev` sets this one. Kubernetes sets the others in every pod if a service has a name such as `quorate`. */
const notSettings = /^(QUORATE|ETCD)_(DEV_MEMBER|(\w+_)?(SERVICE_(HOST|PORT\w*)|PORT(_\d+_\w+)?))$/;

/** The scripts of Bitnami's image read these variables, each also from a file. */
const bitnamiAuth = /^(ETCD_ROOT_PASSWORD|ALLOW_NONE_AUTHENTICATION)(_FILE)?$/;
const bitnamiAuthAdvice =
  "this variable of Bitnami's image enables no authentication and sets no password; " +
  "if authentication is off, turn it on with `quoratectl user add root` and `quoratectl auth enable`";

/** Tells whether an unknown variable has the prefix of the server's settings without being a mistake. */
export const isOfOtherProgram = (name: string): boolean => notSettings.test(name) || bitnamiAuth.test(name);

const letters = (variable: string): string => variable.toUpperCase().replace(/^\s*(ETCD|QUORATE)_|[^A-Z0-9]/g, "");

/** Returns what to write instead of the unknown variable `name`. Undefined if there is nothing to say. */
export function variableAdvice(name: string): string | undefined {
  if (bitnamiAuth.test(name)) return bitnamiAuthAdvice;
  const isOwn = /^\s*QUORATE_/i.test(name) && !notSettings.test(name);
  const flags = isOwn ? serverFlags : /^\s*ETCD_/.test(name) ? ownFlags : [];
  const meant = flags.map((flag) => variableOf(flag.name)).find((variable) => letters(variable) === letters(name));
  if (meant !== undefined) return `it has no effect; write ${meant}`;
  if (!isOwn) return undefined;
  return `it has no effect; the server reads ${ownFlags.map((flag) => variableOf(flag.name)).join(", ")}`;
}
