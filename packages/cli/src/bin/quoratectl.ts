import { extendAddressAttempts } from "@quorate/platform/tcp";
import { commandLineArguments } from "../arguments.ts";
import { systemConnect } from "../connect.ts";
import { runCtl } from "../ctl/main.ts";
import { obeySignalsAsFirstProcess } from "../first-process.ts";
import { ignoreSignals } from "../ignored-signals.ts";
import { exitWhenFlushed, nodeIo } from "../node-io.ts";

obeySignalsAsFirstProcess();
ignoreSignals();
extendAddressAttempts();
// The bundle is CommonJS, which has no await at its top level.
runCtl(commandLineArguments(), nodeIo(systemConnect)).then(exitWhenFlushed, (error: unknown) => {
  console.error(error);
  exitWhenFlushed(1);
});
