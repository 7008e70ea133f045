import { ctlCommands } from "../ctl/main.ts";
import { runCtlProcess } from "../ctl/process.ts";

runCtlProcess(ctlCommands);
