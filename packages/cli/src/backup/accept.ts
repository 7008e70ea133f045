/** The command `backup accept`. */
import { retainedTimelines, retainedTimelineLines, release } from "@quorate/backup";
import { escapeControls } from "@quorate/base";
import { confirm } from "../confirm.ts";
import type { ContextWith } from "../ctl/context.ts";
import { Exit } from "../io.ts";
import { expectArguments, writeOutOf } from "../invocation.ts";
import type { yesOption } from "../shared-options.ts";
import type { identityOption } from "./flags.ts";
import { withTarget } from "./invocation.ts";

export async function accept(c: ContextWith<typeof identityOption | typeof yesOption>): Promise<number> {
  const [name = ""] = expectArguments(c.args, "a target");
  writeOutOf(c);
  const { target, retained, lines } = await withTarget(c, name, async (opened, work) => {
    const timelines = await opened.existingTimelines();
    return {
      target: opened,
      retained: retainedTimelines(timelines),
      lines: await retainedTimelineLines(opened, timelines, work),
    };
  });
  if (retained.length === 0) {
    c.io.out("No timeline waits for an operator. Nothing was changed.\n");
    return Exit.success;
  }
  for (const line of lines) c.io.out(`${escapeControls(line)}\n`);
  const names = retained.map((timeline) => timeline.name).join(", ");
  c.io.out(`\nA restore will take the last of these. The agent will delete ${names} as far as --keep allows.\n`);
  await confirm(c);
  for (const timeline of retained) await release(target, timeline);
  c.io.out("Accepted.\n");
  return Exit.success;
}
