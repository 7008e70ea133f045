import { type Disk, strayCharacters } from "@quorate/base";
import { CommandError, Exit, type Io } from "../io.ts";
import type { Options } from "../pflag.ts";
import type { Command } from "../tool.ts";
import type { utlOptions } from "./flags.ts";
import { packedForm } from "./packed-file.ts";

/** The values of `--write-out`. */
export type Form = "simple" | "json" | "fields" | "table" | "protobuf";

const forms: readonly string[] = ["simple", "json", "fields", "table", "protobuf"];

/** One invocation of quorateutl. */
export interface UtlContext<Declared = never> {
  readonly io: Io;
  readonly options: Options<typeof utlOptions | Declared>;
  readonly args: readonly string[];
  readonly disk: Disk;
}

export type UtlCommand = Command<UtlContext>;

/** Returns the output format. @throws CommandError if it is unknown. */
export function formOf(context: UtlContext): Form {
  const form = context.options.writeOut;
  if (!forms.includes(form)) throw new CommandError(Exit.badFeature, "unsupported output format");
  return form as Form;
}

/** Returns the only argument. @throws CommandError with `message` if there is not exactly one. */
export function soleArgument(context: UtlContext, message: string): string {
  const [path, ...rest] = context.args;
  if (path === undefined || rest.length > 0) throw new CommandError(Exit.badArgs, message);
  return path;
}

/**
 * @param operation the file operation that etcdutl names in its message.
 * @throws CommandError if the file does not exist, or is a packed database.
 */
export function requireFile(
  context: Pick<UtlContext, "disk">,
  path: string,
  operation: "stat" | "open" = "stat",
): void {
  const info = context.disk.info(path);
  if (info?.kind === "directory") {
    const database = `${path}/member/snap/db`;
    const advice = context.disk.info(database) && `This is a data directory. Its database is ${database}.`;
    throw new CommandError(Exit.error, `read ${path}: is a directory`, advice);
  }
  if (info === undefined) {
    const stray = strayCharacters(path);
    const cause = stray && `The name has ${stray}.`;
    throw new CommandError(Exit.error, `${operation} ${path}: no such file or directory`, cause);
  }
  const packed = info.kind === "file" ? packedForm(context.disk, path) : undefined;
  if (packed !== undefined) {
    throw new CommandError(Exit.error, `${path} is not a database: it is ${packed.form}`, `${packed.remedy}.`);
  }
}
