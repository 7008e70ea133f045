import { commandLineArguments } from "../arguments.ts";
import { systemConnect } from "../connect.ts";
import { runCtl } from "../ctl/main.ts";
import { obeySignalsAsFirstProcess } from "../first-process.ts";
import { exitWhenFlushed, nodeIo } from "../node-io.ts";

obeySignalsAsFirstProcess();
void runCtl(commandLineArguments(), nodeIo(systemConnect)).then(exitWhenFlushed);
