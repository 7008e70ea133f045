/** The folder of `quorate dev`, and the plan in it. */
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { devTokenPrefix } from "@quorate/api";
import { makeDurableFolder, replaceFile } from "@quorate/platform/small-files";
import { CommandError, Exit } from "../io.ts";
import { systemText } from "../node-io.ts";
import { isPortFree } from "./free-port.ts";
import { type DevPlan, makeDevPlan, parsePlan } from "./plan.ts";

/** Creates the folder of a cluster, and hides it from git. An existing folder may have the user's files, so it stays visible. */
export async function createDevFolder(folder: string): Promise<void> {
  const isNew = !existsSync(folder);
  await makeDurableFolder(folder);
  if (isNew) await replaceFile(`${folder}/.gitignore`, "# Created by quorate dev.\n*\n", 0o666);
}

/** Reads the plan from the directory, or creates one. */
export async function loadPlan(folder: string): Promise<{ readonly plan: DevPlan; readonly isNew: boolean }> {
  const path = `${folder}/cluster.json`;
  try {
    if (existsSync(path)) return { plan: parsePlan(readFileSync(path, "utf8"), path), isNew: false };
    await createDevFolder(folder);
    const plan = await makeDevPlan(`${devTokenPrefix}${randomBytes(4).toString("hex")}`, isPortFree);
    await replaceFile(path, `${JSON.stringify(plan, undefined, 2)}\n`, 0o600);
    return { plan, isNew: true };
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new CommandError(Exit.error, `--data-dir: ${systemText("open", folder, error)}`);
  }
}
