/** The commands `downgrade validate`, `downgrade enable` and `downgrade cancel`. */
import { DowngradeAction } from "@quorate/api";
import { CommandError, Exit } from "../io.ts";
import { downgradePrintout } from "../print/cluster-printouts.ts";
import type { CtlCommand } from "./command.ts";

type Action = "validate" | "enable" | "cancel";

function command(action: Action, number: number, help: string): CtlCommand {
  const hasTarget = action !== "cancel";
  return {
    path: ["downgrade", action],
    usage: hasTarget ? "<TARGET_VERSION>" : "",
    help,
    options: [],
    async run(c) {
      const print = c.printer();
      const [target = "", ...rest] = c.args;
      if (hasTarget && target === "") throw new CommandError(Exit.badArgs, "TARGET_VERSION not provided");
      // A script may repeat the version of `enable`. That does no harm, because a cluster has only one downgrade.
      const isStray = !hasTarget && !/^(\d+(\.\d+)+)?$/.test(target);
      if (isStray || rest.length > 0) throw new CommandError(Exit.badArgs, "too many arguments");
      print(downgradePrintout(action, await c.ask((await c.client()).downgrade(number, hasTarget ? target : ""))));
      return Exit.success;
    },
  };
}

export const downgradeCommands: readonly CtlCommand[] = [
  command("validate", DowngradeAction.VALIDATE, "Checks whether the cluster can go back to an older version"),
  command("enable", DowngradeAction.ENABLE, "Prepares the cluster for members of an older version"),
  command("cancel", DowngradeAction.CANCEL, "Ends a downgrade"),
];
