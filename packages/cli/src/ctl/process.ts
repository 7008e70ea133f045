import { extendAddressAttempts } from "@quorate/platform/tcp";
import { commandLineArguments } from "../arguments.ts";
import { systemConnect } from "../connect.ts";
import { obeySignalsAsFirstProcess } from "../first-process.ts";
import { hasEvidenceOfNohup, ignoreSignals, looksLikeNohup } from "../ignored-signals.ts";
import { CommandError } from "../io.ts";
import { exitWhenFlushed, nodeIo } from "../node-io.ts";
import { reportCommandError } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import { runCommands } from "./run-commands.ts";

/** Runs the command line of this process, and ends the process. */
export function runCtlProcess(commands: readonly CtlCommand[]): void {
  obeySignalsAsFirstProcess();
  // In doubt, SIGHUP ends the command, because that frees its lock.
  ignoreSignals(looksLikeNohup() && hasEvidenceOfNohup());
  extendAddressAttempts();
  const io = nodeIo(systemConnect);
  // The bundle is CommonJS, which has no await at its top level.
  Promise.try(() => runCommands(commands, commandLineArguments(), io)).then(exitWhenFlushed, (error: unknown) => {
    if (error instanceof CommandError) return exitWhenFlushed(reportCommandError(error, io));
    console.error(error);
    return exitWhenFlushed(1);
  });
}
