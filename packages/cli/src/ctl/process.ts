import { extendAddressAttempts } from "@quorate/platform/tcp";
import { commandLineArguments } from "../arguments.ts";
import { systemConnect } from "../connect.ts";
import { obeySignalsAsFirstProcess } from "../first-process.ts";
import { hasEvidenceOfNohup, ignoreSignals, looksLikeNohup } from "../ignored-signals.ts";
import { exitWhenFlushed, nodeIo } from "../node-io.ts";
import type { CtlCommand } from "./command.ts";
import { runCommands } from "./run-commands.ts";

/** Runs the command line of this process, and ends the process. */
export function runCtlProcess(commands: readonly CtlCommand[]): void {
  obeySignalsAsFirstProcess();
  // In doubt, SIGHUP ends the command, because that frees its lock.
  ignoreSignals(looksLikeNohup() && hasEvidenceOfNohup());
  extendAddressAttempts();
  // The bundle is CommonJS, which has no await at its top level.
  runCommands(commands, commandLineArguments(), nodeIo(systemConnect)).then(exitWhenFlushed, (error: unknown) => {
    console.error(error);
    exitWhenFlushed(1);
  });
}
