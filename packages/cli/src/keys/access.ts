/** The commands auth export and auth import. */
import { isDeepStrictEqual } from "node:util";
import { escapeControls, plural } from "@quorate/base";
import type { Auth } from "@quorate/client";
import {
  type AccessChange,
  accessChangeLine,
  accessJson,
  type AccessPlan,
  accessYaml,
  applyAccessChange,
  checkNoLockout,
  planAccess,
  readAccess,
  readAccessFile,
} from "@quorate/keys";
import { type Context, type ContextWith, toCommandError } from "../ctl/context.ts";
import { userOfOptions } from "../ctl/user-of-options.ts";
import { expectArguments, withWork, writeOutOf } from "../invocation.ts";
import { CommandError, Exit } from "../io.ts";
import type { yesOption } from "../shared-options.ts";
import type { accessImportOptions } from "./flags.ts";
import { confirmImport, readInput } from "./import-input.ts";
import { clusterLine, jsonWithList, printAll, wantsJson } from "./output.ts";

const countText = (count: number, noun: string): string => `${count} ${plural(count, noun)}`;
const usersAndRoles = (users: number, roles: number): string =>
  `${countText(users, "user")} and ${countText(roles, "role")}`;

export async function exportAccess(c: Context): Promise<number> {
  expectArguments(c.args);
  const write = writeOutOf(c, "json", "yaml") === "yaml" ? accessYaml : accessJson;
  const rules = await readAccess((await c.client()).auth);
  await printAll(c.io, [await write(rules)]);
  c.io.err(`Exported ${usersAndRoles(rules.users.size, rules.roles.size)}, without passwords.\n`);
  return Exit.success;
}

function* previewLines(c: Context, clusterId: string, { changes, kept }: AccessPlan): Generator<string, void> {
  yield clusterLine(c, clusterId);
  yield* changes.map(accessChangeLine);
  if (kept.users + kept.roles > 0)
    yield `Keeps ${usersAndRoles(kept.users, kept.roles)} that the file lacks. Only --prune deletes them.`;
}

function changeJson({ kind, ...fields }: AccessChange): object {
  if (!("permission" in fields)) return { change: kind, ...fields };
  const { permType, key, rangeEnd } = fields.permission;
  return { change: kind, role: fields.role, permType, key: key.toBase64(), rangeEnd: rangeEnd.toBase64() };
}

function applyAll(c: Context, auth: Auth, changes: readonly AccessChange[]): Promise<void> {
  return withWork(c.io, async ({ signal, onProgress }) => {
    for (const [done, change] of changes.entries()) {
      const stopped = `stopped after ${done} of ${countText(changes.length, "change")}`;
      const again = "Run the import again to make the others.";
      if (signal.aborted) throw new CommandError(Exit.interrupted, stopped, again);
      await applyAccessChange(auth, change).catch((error: unknown) => {
        const { message, explanation } = toCommandError(error);
        const failed = `${stopped}, at "${accessChangeLine(change)}": ${escapeControls(message)}`;
        throw new CommandError(Exit.incomplete, failed, [explanation, again].join(" ").trim());
      });
      onProgress("Changing users and roles:", done + 1, changes.length, "items");
    }
  });
}

function resultLine({ changes }: AccessPlan, isApplied: boolean): string {
  if (changes.length === 0) return "Nothing to import: no user or role differs from the file.";
  if (!isApplied) return "Nothing was changed.";
  return changes.some(({ kind }) => kind === "add-user")
    ? "Imported. A new user logs in with a certificate, or after `quoratectl user passwd NAME`."
    : "Imported.";
}

export async function importAccess(c: ContextWith<typeof accessImportOptions | typeof yesOption>): Promise<number> {
  const { io, options } = c;
  const isJson = wantsJson(c);
  const [path = ""] = expectArguments(c.args, "a file or -");
  const prunes = options.prune;
  const file = await readInput(c, path, (bytes) => readAccessFile(bytes, path, prunes));
  const { auth } = await c.client();
  const now = await readAccess(auth);
  const plan = planAccess(now, file, prunes);
  checkNoLockout(plan, now, userOfOptions(await c.callerOptions()));
  const { changes, kept } = plan;
  const writes = changes.length > 0 && !options.check && !options.dryRun;
  if (!isJson) await printAll(io, previewLines(c, now.clusterId, plan), "\n");
  else if (writes && !options.yes) for (const line of previewLines(c, now.clusterId, plan)) io.err(`${line}\n`);

  if (writes) {
    const expectChanges = async (
      expected: readonly AccessChange[],
      exitCode: number,
      advice: string,
    ): Promise<void> => {
      if (isDeepStrictEqual(planAccess(await readAccess(auth), file, prunes).changes, expected)) return;
      throw new CommandError(exitCode, "another client has changed users or roles meanwhile", advice);
    };
    await confirmImport(c, path);
    if (!options.yes) await expectChanges(changes, Exit.error, "Nothing was changed. Run the import again.");
    await applyAll(c, auth, changes);
    await expectChanges([], Exit.incomplete, "The cluster differs from the file. Run the import again.");
  }
  const fields = { clusterId: now.clusterId, isApplied: writes, kept };
  await printAll(io, isJson ? jsonWithList(fields, "changes", changes, changeJson) : [`${resultLine(plan, writes)}\n`]);
  if (options.check && changes.length > 0)
    throw new CommandError(Exit.error, `the cluster differs from the file by ${countText(changes.length, "change")}`);
  return Exit.success;
}
