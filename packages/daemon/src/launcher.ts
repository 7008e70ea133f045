/** What the three commands that run a member do differently. The process and the embedded member share it. */
import type { MachineHost } from "@quorate/machine";
import type { StartMode } from "@quorate/member";
import type { ZapLogger } from "@quorate/platform";
import { QuorateServer, type ServerOverrides } from "@quorate/server";
import { type CompleteFlags, readCommand, type ServerCommand, type ServerConfig } from "@quorate/config";

export type ReadCommand = (completeFlags: CompleteFlags) => ServerCommand;

/** Returns the function that reads this command line, with its variables and its configuration file. */
export async function readerOf(
  args: readonly string[],
  variables: Readonly<Record<string, string | undefined>>,
): Promise<ReadCommand> {
  // The YAML library takes time to load, so it is loaded only when needed.
  const namesFile = [...Object.keys(variables), ...args].some((word) => /config.file/i.test(word));
  const parseYaml = namesFile ? (await import("@quorate/config/yaml")).parseYaml : undefined;
  return (completeFlags) => readCommand(args, { variables, parseYaml, completeFlags });
}

/** The part of a `MachineHost` that depends on the start mode. */
export interface ServerSource extends Pick<MachineHost<QuorateServer>, "mode" | "configure" | "setUp"> {
  /** Returns the settings that `configure` has chosen last. */
  currentConfig(): ServerConfig;
}

export interface Launch {
  readonly command: ServerCommand;
  /** @param config that of `command`. */
  sourceOf(config: ServerConfig, logger: ZapLogger, overrides: ServerOverrides): ServerSource;
}

export interface Launcher {
  readonly mode: StartMode["kind"];
  /** Reads the command line with the defaults of the mode. It may call `read` several times. */
  launch(read: ReadCommand): Promise<Launch>;
}

/** Returns a source whose settings never change. */
export const fixedSource = (
  mode: "flags" | "join",
  config: ServerConfig,
  logger: ZapLogger,
  overrides: ServerOverrides,
): ServerSource => ({
  mode,
  currentConfig: () => config,
  configure: async () => undefined,
  setUp: () => QuorateServer.setUp(config, logger, overrides),
});

/** For etcd's flags. */
export const flagsLauncher = (completeFlags: CompleteFlags): Launcher => ({
  mode: "flags",
  launch: async (read) => ({ command: read(completeFlags), sourceOf: (...given) => fixedSource("flags", ...given) }),
});
