/** `--credentials`, the folder that `quorateutl cluster-key issue` writes. */
import { join } from "node:path";
import { CommandError, Exit } from "./io.ts";
import type { Options } from "./pflag.ts";

/**
 * Returns the file of `--cacert`, `--cert` or `--key`, or an empty text.
 *
 * @param prefix the start of the flags' names, such as `dest-`.
 */
export function pemPath(options: Options, name: string, prefix = ""): string {
  const flag = prefix + name;
  const folder = `${prefix}credentials`;
  if (!options.given(folder)) return options.string(flag);
  if (options.given(flag)) throw new CommandError(Exit.badArgs, `--${folder} replaces --${flag}; leave one out`);
  if (options.string(folder) === "") throw new CommandError(Exit.badArgs, `--${folder} is empty; name a folder`);
  return join(options.string(folder), name === "cacert" ? "ca.pem" : `${name}.pem`);
}
