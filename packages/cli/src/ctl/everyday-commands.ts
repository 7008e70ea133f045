import type { CtlCommand } from "./command.ts";
import { endpointCommands } from "./endpoint.ts";
import { kvCommands } from "./kv.ts";
import { leaseCommands } from "./lease.ts";
import { lockCommands } from "./lock.ts";
import { memberCommands } from "./member.ts";
import { txnCommands } from "./txn.ts";

/** The commands that probes and scripts call often. `everyday-line.ts` has their names. */
export const everydayCommands: readonly CtlCommand[] = [
  ...kvCommands,
  ...txnCommands,
  ...leaseCommands,
  ...lockCommands,
  ...memberCommands,
  ...endpointCommands,
];
