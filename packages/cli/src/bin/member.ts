/** The start modes of a member. They have a bundle of their own, which `quorate.ts` loads with a code cache. */
import { delayV8Settings } from "@quorate/platform";
import { runServer } from "@quorate/daemon";
import { runJoin } from "../join.ts";
import { runStart } from "../lifecycle/start.ts";
import { memberUsage } from "../member-usage.ts";

/**
 * The delay before the code cache is saved. By then, a member has run its startup code. Saving at the exit is not
 * enough, because a member may run until it is killed.
 */
const saveAfterMs = 2000;

/** @param saveCache undefined if the code cache is current. @returns the exit code. */
export function runMember(args: readonly string[], saveCache: (() => void) | undefined): Promise<number> {
  // V8 refuses a cache that was written with other settings than those at the start of a process.
  if (saveCache !== undefined) delayV8Settings(saveAfterMs, saveCache);
  if (args[0] === "start") return runStart(args.slice(1));
  if (args[0] === "join") return runJoin(args.slice(1));
  return runServer(args, process.env, memberUsage("quorate"));
}
