/** `--credentials`, the folder that `quorateutl cluster-key issue` writes. */
import { join } from "node:path";
import { CommandError, Exit } from "./io.ts";
import type { Declaring } from "./pflag.ts";

export type PemFlag = "cacert" | "cert" | "key";

/**
 * Returns the file of `--cacert`, `--cert` or `--key`, or an empty text.
 *
 * @param prefix the start of the flags' names, such as `dest-`.
 */
export function pemPath<Prefix extends string>(
  options: Declaring<NoInfer<`${Prefix}${PemFlag | "credentials"}`>, string>,
  name: PemFlag,
  prefix: Prefix,
): string {
  const flag = `${prefix}${name}` as const;
  const folder = `${prefix}credentials` as const;
  if (!options.given(folder)) return String(options.get(flag));
  if (options.given(flag)) throw new CommandError(Exit.badArgs, `--${folder} replaces --${flag}; leave one out`);
  if (options.get(folder) === "") throw new CommandError(Exit.badArgs, `--${folder} is empty; name a folder`);
  return join(String(options.get(folder)), name === "cacert" ? "ca.pem" : `${name}.pem`);
}
