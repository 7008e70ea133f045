import { everydayCommands } from "../ctl/everyday-commands.ts";
import { runCtlProcess } from "../ctl/process.ts";

runCtlProcess(everydayCommands);
