/** The command top. */
import { sampleMsMax } from "@quorate/api";
import { escapeControls } from "@quorate/base";
import { CommandError, Exit } from "../io.ts";
import type { CtlCommand } from "./command.ts";

export const top: CtlCommand = {
  path: ["top"],
  usage: "",
  help: "Samples all members, and shows calls, bytes, time and open watches by client and by prefix",
  options: [{ name: "duration", kind: "duration", fallback: "3s", help: "How long the members count; at most 1m" }],
  async run(c) {
    if (c.args.length > 0) throw new CommandError(Exit.badArgs, "top accepts no arguments");
    const durationMs = Math.floor(c.options.number("duration"));
    if (durationMs < 1 || durationMs > sampleMsMax)
      throw new CommandError(Exit.badArgs, "--duration must be from 1ms to 1m");
    const [{ topPrinter }, { sampleCluster }] = await Promise.all([
      import("../print/top.ts"),
      import("@quorate/doctor"),
    ]);
    const print = topPrinter(c.options.string("write-out"), c.options.bool("hex"));
    const sample = await c.ask(sampleCluster(await c.statusClient(), await c.callerOptions(), { durationMs }));
    c.io.out(print(sample));
    for (const { member, reason } of sample.missing)
      c.io.err(`${escapeControls(`The clients of ${member} are missing: ${reason}`)}\n`);
    return sample.missing.length === 0 ? Exit.success : Exit.error;
  },
};
