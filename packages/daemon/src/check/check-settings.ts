/** `quorate check`: reads the settings of a member as a start does, and reports what would stop that start. */
import { errorText, type Logger } from "@quorate/base";
import { type ServerCommand, type ServerConfig, withoutStart } from "@quorate/config";
import { authVariableIn } from "@quorate/server";
import { type Launcher, type ReadCommand, readerOf } from "../launcher.ts";
import { chooseSettings } from "../start/machine-settings.ts";
import type { ServiceFacts } from "./service.ts";
import { rehearseStart } from "./start-checks.ts";

export interface CheckRequest {
  readonly args: readonly string[];
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** `by-settings`: `quorate start` if the settings have seed peers, as in the shipped unit. A launcher is for `quorate join`. */
  readonly mode: "start" | "flags" | "by-settings" | Launcher;
  readonly service: ServiceFacts;
  /** Receives the settings when they have been read. */
  onSettings(config: ServerConfig): void;
}

function hasSeedPeers(read: ReadCommand): boolean {
  let isGiven = false;
  read((flags) => {
    isGiven = flags.isGiven("peers");
    return undefined;
  });
  return isGiven;
}

/** Logs an error for each problem. @returns the command, whose problems of usage the caller must report. */
export async function checkMemberSettings(request: CheckRequest, logger: Logger): Promise<ServerCommand | undefined> {
  const { args, variables, mode, service } = request;
  const read = await readerOf(args, variables);
  const chosen =
    mode === "start" || (mode === "by-settings" && (variables["QUORATE_PEERS"] !== undefined || hasSeedPeers(read)))
      ? await chooseSettings(read).catch((error: unknown) =>
          logger.log("error", "cannot examine this machine", { error: errorText(error) }),
        )
      : { command: typeof mode === "string" ? read(withoutStart) : (await mode.launch(read)).command };
  if (chosen === undefined) return undefined;
  const { command, settings } = chosen;
  if (command.kind === "help" || command.kind === "version") return command;
  if (command.kind === "serve") request.onSettings(command.config);
  for (const { level, message, fields, isMisspelt } of command.notices)
    logger.log(isMisspelt === true ? "error" : level, message, fields);
  if (command.kind === "serve") {
    const start = { config: command.config, obstacle: settings?.watcher.obstacle, service };
    await rehearseStart({ ...start, authVariable: authVariableIn(variables) }, logger);
  } else {
    for (const { stage, flag, message } of command.problems)
      if (stage !== "usage") logger.log("error", "a setting is wrong", { flag, error: message });
  }
  return command;
}
