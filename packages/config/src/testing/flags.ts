import type { ServerConfig } from "../config.ts";
import { loadServerConfig } from "../load.ts";
import type { ServerCommand } from "../outcome.ts";
import { parseYaml } from "../yaml.ts";

/** Names and contents of variables or files. */
type Variables = Readonly<Record<string, string>>;

/** Reads a command line as the server does, with only these variables and files. */
export function load(args: readonly string[], variables: Variables = {}, files: Variables = {}): ServerCommand {
  return loadServerConfig(args, {
    variables,
    parseYaml,
    // A member is a "file" with the name of its WAL directory.
    findMember: ({ dataDir, walDir }) => files[walDir || `${dataDir}/member/wal`],
    readFile: (path) => {
      const text = files[path];
      if (text === undefined) throw new Error(`open ${path}: no such file or directory`);
      return text;
    },
    fileProblem: (path) => (files[path] === undefined ? `open ${path}: no such file or directory` : undefined),
  });
}

/** Returns the configuration of a valid command line. */
export function config(args: readonly string[], variables: Variables = {}, files: Variables = {}): ServerConfig {
  const command = load(args, variables, files);
  if (command.kind !== "serve") throw new Error(JSON.stringify(command));
  return command.config;
}

/** Returns the first problem of a refused command line: text, exit code and flag. */
export function flagRefusal(
  args: readonly string[],
  variables: Variables = {},
  files: Variables = {},
): [string, number, string] {
  const command = load(args, variables, files);
  if (command.kind !== "refused") throw new Error(`not refused: ${command.kind}`);
  const problem = command.problems[0];
  return [problem?.message ?? "", command.exitCode, problem?.flag ?? ""];
}
