/** Reads and removes members as the user root, with the cluster key or with the password in the variables. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KvError } from "@quorate/api";
import { hexId } from "@quorate/base";
import { type ClusterKey, saveNewKey } from "@quorate/platform/cluster-key";
import { toCommandError } from "../ctl/context.ts";
import { globalOptions } from "../ctl/global-options.ts";
import { runCtl } from "../ctl/main.ts";
import { prepareContext } from "../ctl/run-commands.ts";
import { CommandError, Exit, type Io } from "../io.ts";
import { defaultOptions, parseOptions } from "../pflag.ts";
import { refused } from "./release.ts";
import type { ReleaseMember, ShrinkDecision } from "./decisions.ts";

/** Gives `use` the flags of quoratectl for a key. */
export async function withKeyFlags<T>(key: ClusterKey | undefined, use: (flags: string[]) => Promise<T>): Promise<T> {
  if (key === undefined) return await use([]);
  const folder = mkdtempSync(join(tmpdir(), "quorate-"));
  try {
    const file = join(folder, "cluster.pem");
    await saveNewKey(file, key);
    return await use([`--cluster-key=${file}`]);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const loginErrors: readonly KvError["code"][] = ["userEmpty", "authFailed", "noPasswordUser", "permissionDenied"];
const passwordAdvice =
  "Name the Secret with the password of root in auth.rootPasswordSecret, and its entry in auth.rootPasswordKey.";

/** Returns the members as a quorum sees them, or why they are unknown. */
export async function readReleaseMembers(
  io: Io,
  flags: readonly string[],
): Promise<readonly ReleaseMember[] | CommandError> {
  if (io.variables["ETCDCTL_USER"] && !io.variables["ETCDCTL_PASSWORD"])
    return refused("the Secret or the entry with the password of root is missing", passwordAdvice);
  const options = defaultOptions(globalOptions);
  const c = await prepareContext(io, options, parseOptions(flags, options));
  const failure = (why: string): CommandError =>
    new CommandError(Exit.error, why, "`quoratectl doctor` in a pod names the faults.");
  try {
    const { hasQuorum, quorumDoubt, members } = await (await c.statusClient()).clusterStatus();
    if (hasQuorum) return members;
    return failure(quorumDoubt === "" ? "it has no quorum" : `its quorum is unknown: ${quorumDoubt}`);
  } catch (error) {
    if (error instanceof KvError && loginErrors.includes(error.code))
      return refused(`it requires the password of root (${error.message})`, passwordAdvice);
    return failure(`it has not told its members: ${toCommandError(error).message}`);
  } finally {
    await c.close();
  }
}

/** Applies the membership change for a lower number of replicas. Returns the exit status. */
export function applyShrink(
  io: Io,
  flags: readonly string[],
  verdict: Extract<ShrinkDecision, { kind: "apply" }>,
): Promise<number> {
  const edits = (["remove", "promote"] as const).flatMap((edit) =>
    verdict[edit].map(({ id }) => `--${edit}=${hexId(id)}`),
  );
  return runCtl([...flags, "member", "apply", ...edits, "--allow-lower-tolerance", "--yes", "--wait-timeout=1m"], io);
}
