/** The command doctor. It loads `@quorate/doctor` only when it runs, so that other commands start faster. */
import { CommandError, Exit } from "../io.ts";
import type { CtlCommand } from "./command.ts";

export const doctor: CtlCommand = {
  path: ["doctor"],
  usage: "",
  help: "Examines every member, and prints what is wrong and how to fix it; works without a quorum, and with etcd",
  options: [],
  async run(c) {
    if (c.args.length > 0) {
      throw new CommandError(
        Exit.badArgs,
        "doctor accepts no arguments",
        "Name members with --endpoints. `quorateutl doctor DIR` examines a data directory.",
      );
    }
    const [{ reportPrinter }, { examine }] = await Promise.all([
      import("../print/report.ts"),
      import("./diagnosis.ts"),
    ]);
    const print = reportPrinter(c.io, c.options.writeOut);
    return print(await examine(c));
  },
};
