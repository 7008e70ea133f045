/** The commands alarm list, alarm disarm and defrag. */
import { durationText } from "@quorate/base";
import { AlarmAction, type AlarmResponse, newAlarmResponse } from "@quorate/api";
import { CommandError, Exit } from "../io.ts";
import { alarmPrintout } from "../print/cluster-printouts.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { clusterOption, selectedEndpoints, isCallFailure, failureText } from "./endpoint.ts";
import { longCall } from "./long-call.ts";

function expectNoArguments(c: Context, command: string): void {
  if (c.args.length > 0) throw new CommandError(Exit.badArgs, `${command} command accepts no arguments`);
}

const alarmList: CtlCommand = {
  path: ["alarm", "list"],
  usage: "",
  help: "Lists all alarms",
  options: [],
  async run(c) {
    const print = c.printer();
    expectNoArguments(c, "alarm list");
    print(alarmPrintout(await c.ask((await c.client()).alarm({ action: AlarmAction.GET }))));
    return Exit.success;
  },
};

/** Disarms all active alarms one after the other. The response has no header, as in etcdctl. */
async function disarmAll(c: Context): Promise<AlarmResponse> {
  const client = await c.client();
  const disarmed = newAlarmResponse();
  const { alarms } = await c.ask(client.alarm({ action: AlarmAction.GET }));
  for (const { memberId, alarm } of alarms) {
    const answer = await c.ask(client.alarm({ action: AlarmAction.DEACTIVATE, memberId, alarm }));
    disarmed.alarms.push(...answer.alarms);
  }
  return disarmed;
}

const alarmDisarm: CtlCommand = {
  path: ["alarm", "disarm"],
  usage: "",
  help: "Disarms all alarms; free space with compact and defrag first, or NOSPACE returns",
  options: [],
  async run(c) {
    const print = c.printer();
    expectNoArguments(c, "alarm disarm");
    print(alarmPrintout(await disarmAll(c)));
    return Exit.success;
  },
};

const defrag: CtlCommand = defineCommand({
  path: ["defrag"],
  usage: "",
  argumentsMax: 0,
  help: "Defragments the databases of the endpoints one after the other, to free disk space",
  options: [clusterOption],
  async run(c) {
    // The text is the same for every output format, but an unknown format is refused.
    c.printer();
    let failed = false;
    for (const endpoint of await selectedEndpoints(c)) {
      const startMs = c.io.nowMs();
      const took = (): string => durationText(c.io.nowMs() - startMs);
      try {
        const client = await c.client([endpoint]);
        await longCall(c, client, (options) => client.defragment(options));
        c.io.out(`Finished defragmenting etcd member[${endpoint}]. took ${took()}\n`);
      } catch (error) {
        if (!isCallFailure(error)) throw error;
        failed = true;
        c.io.err(`Failed to defragment etcd member[${endpoint}]. took ${took()}. (${failureText(error)})\n`);
        c.explain(error.explanation);
      }
    }
    return failed ? Exit.error : Exit.success;
  },
});

export const maintenanceCommands: readonly CtlCommand[] = [alarmList, alarmDisarm, defrag];
