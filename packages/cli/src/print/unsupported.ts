import { CommandError, Exit } from "../io.ts";

/** Refuses a command in an output format that does not support it. */
export function unsupportedFormat(form: string): never {
  throw new CommandError(Exit.badFeature, `${form} not supported as output format`);
}
