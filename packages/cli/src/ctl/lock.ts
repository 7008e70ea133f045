import { Mutex } from "@quorate/client";
import { hasOtherBytes } from "../byte-text.ts";
import { CommandError, Exit } from "../io.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import { hold } from "./holding.ts";

/** Used if `--ttl` is not positive, as in etcdctl. */
const ttlSecondsDefault = 60;

const lock: CtlCommand = defineCommand({
  path: ["lock"],
  usage: "<lockname> [exec-command arg1 arg2 ...]",
  help: "Acquires a lock and holds it until interrupted, or while a command runs",
  options: [["ttl", "int", "10", "Seconds after which the lock of a crashed client is released"]],
  async run(c) {
    const [name, ...command] = c.args;
    if (name === undefined) {
      throw new CommandError(Exit.badArgs, "lock takes a lock name argument and an optional command to execute");
    }
    if (hasOtherBytes(name)) throw new CommandError(Exit.badArgs, "the lock name must be valid UTF-8");
    const ttl = c.options.ttl;
    return hold(c, {
      ttlSeconds: ttl > 0 ? ttl : ttlSecondsDefault,
      command,
      variables: "ETCD_LOCK",
      lost: "session expired",
      make(session) {
        const mutex = new Mutex(session, name);
        return {
          key: mutex.key,
          take: (options) => mutex.lock(options),
          untilGone: (signal) => mutex.untilGone(signal),
        };
      },
    });
  },
});

export const lockCommands: readonly CtlCommand[] = [lock];
