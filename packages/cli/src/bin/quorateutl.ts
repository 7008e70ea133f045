import { grpcConnect } from "@quorate/client";
import { NodeDisk } from "@quorate/platform";
import { extendAddressAttempts } from "@quorate/platform/tcp";
import { obeySignalsAsFirstProcess } from "../first-process.ts";
import { ignoreSignals } from "../ignored-signals.ts";
import { exitWhenFlushed, nodeIo } from "../node-io.ts";
import { runUtl } from "../utl/main.ts";

obeySignalsAsFirstProcess();
ignoreSignals();
extendAddressAttempts();
exitWhenFlushed(await runUtl(process.argv.slice(2), nodeIo(grpcConnect), new NodeDisk()));
