/** The command top. */
import { sampleMsMax } from "@quorate/api";
import { escapeControls } from "@quorate/base";
import { CommandError, Exit } from "../io.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";

export const top: CtlCommand = defineCommand({
  path: ["top"],
  usage: "",
  argumentsMax: 0,
  help: "Samples all members, and shows calls, bytes, time and open watches by client and by prefix",
  options: [["duration", "duration", "3s", "How long the members count; at most 1m"]],
  async run(c) {
    const durationMs = Math.floor(c.options.duration);
    if (durationMs < 1 || durationMs > sampleMsMax)
      throw new CommandError(Exit.badArgs, "--duration must be from 1ms to 1m");
    const [{ topPrinter }, { sampleCluster }] = await Promise.all([
      import("../print/top.ts"),
      import("@quorate/doctor"),
    ]);
    const print = topPrinter(c.options.writeOut, c.options.hex);
    const sample = await c.ask(sampleCluster(await c.statusClient(), await c.callerOptions(), { durationMs }));
    c.io.out(print(sample));
    for (const { member, reason } of sample.missing)
      c.io.err(`${escapeControls(`The clients of ${member} are missing: ${reason}`)}\n`);
    return sample.missing.length === 0 ? Exit.success : Exit.error;
  },
});
