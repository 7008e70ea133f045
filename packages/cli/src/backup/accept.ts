/** backup accept */
import { heldHistories, historyLines, release } from "@quorate/backup";
import { escapeControls } from "@quorate/base";
import { confirm } from "../confirm.ts";
import type { Context } from "../ctl/context.ts";
import { Exit } from "../io.ts";
import { expectArguments, formOf, withTarget } from "./invocation.ts";

export async function accept(c: Context): Promise<number> {
  const [name = ""] = expectArguments(c.args, "a target");
  formOf(c);
  const { target, held, lines } = await withTarget(c, name, async (opened, work) => {
    const histories = await opened.existingHistories();
    return { target: opened, held: heldHistories(histories), lines: await historyLines(opened, histories, work) };
  });
  if (held.length === 0) {
    c.io.out("No history waits for an operator. Nothing was changed.\n");
    return Exit.success;
  }
  for (const line of lines) c.io.out(`${escapeControls(line)}\n`);
  const names = held.map((history) => history.name).join(", ");
  c.io.out(`\nA restore will take the last of these. The agent will delete ${names} as far as --keep allows.\n`);
  await confirm(c);
  for (const history of held) await release(target, history);
  c.io.out("Accepted.\n");
  return Exit.success;
}
