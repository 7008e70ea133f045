/** quoratectl has the commands of etcdctl v3. */
import { toolVersionText } from "@quorate/config/version";
import { backupCommands } from "../backup/commands.ts";
import { completionCommand } from "../completion.ts";
import { Exit, type Io } from "../io.ts";
import { keyCommands } from "../keys/commands.ts";
import { authCommands } from "./auth.ts";
import { checkPerf } from "./check-perf.ts";
import { clusterCommands } from "./cluster.ts";
import type { CtlCommand } from "./command.ts";
import { doctor } from "./doctor.ts";
import { downgradeCommands } from "./downgrade.ts";
import { endpointCommands } from "./endpoint.ts";
import { kvCommands } from "./kv.ts";
import { makeMirror } from "./make-mirror.ts";
import { memberCommands } from "./member.ts";
import { roleCommands } from "./role.ts";
import { runCommands } from "./run-commands.ts";
import { top } from "./top.ts";
import { txnCommands } from "./txn.ts";
import { electCommands } from "./elect.ts";
import { leaseCommands } from "./lease.ts";
import { lockCommands } from "./lock.ts";
import { snapshotCommands } from "./snapshot.ts";
import { maintenanceCommands } from "./maintenance.ts";
import { usageCommand } from "./usage.ts";
import { userCommands } from "./user.ts";
import { watchCommands } from "./watch.ts";

const version: CtlCommand = {
  path: ["version"],
  usage: "",
  argumentsMax: 0,
  help: "Prints the version",
  options: [],
  async run(c) {
    c.io.out(toolVersionText("etcdctl"));
    return Exit.success;
  },
};

export const ctlCommands: readonly CtlCommand[] = [
  ...kvCommands,
  ...keyCommands,
  ...txnCommands,
  ...watchCommands,
  ...leaseCommands,
  ...lockCommands,
  ...electCommands,
  ...memberCommands,
  ...clusterCommands,
  ...endpointCommands,
  ...maintenanceCommands,
  ...snapshotCommands,
  ...backupCommands,
  ...downgradeCommands,
  ...authCommands,
  ...userCommands,
  ...roleCommands,
  doctor,
  usageCommand,
  top,
  makeMirror,
  checkPerf,
  completionCommand("quoratectl"),
  version,
];

/** Runs one invocation of quoratectl. `args` are the arguments without the program's name. Returns the exit status. */
export function runCtl(args: readonly string[], io: Io): Promise<number> {
  return runCommands(ctlCommands, args, io);
}
