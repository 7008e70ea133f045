import { extendAddressAttempts } from "@quorate/platform/tcp";
import { commandLineArguments } from "../arguments.ts";
import { systemConnect } from "../connect.ts";
import { runCtl } from "../ctl/main.ts";
import { obeySignalsAsFirstProcess } from "../first-process.ts";
import { hasEvidenceOfNohup, ignoreSignals, looksLikeNohup } from "../ignored-signals.ts";
import { exitWhenFlushed, nodeIo } from "../node-io.ts";

obeySignalsAsFirstProcess();
// In doubt, SIGHUP ends the command, because that frees its lock.
ignoreSignals(looksLikeNohup() && hasEvidenceOfNohup());
extendAddressAttempts();
// The bundle is CommonJS, which has no await at its top level.
runCtl(commandLineArguments(), nodeIo(systemConnect)).then(exitWhenFlushed, (error: unknown) => {
  console.error(error);
  exitWhenFlushed(1);
});
