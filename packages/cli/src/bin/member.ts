/** The start modes of a member. They have a bundle of their own, which `quorate.ts` loads with a code cache. */
import { delayV8Settings } from "@quorate/platform";
import { runServer } from "@quorate/server";
import { runJoin } from "../join.ts";
import { runStart } from "../lifecycle/start.ts";
import { memberUsage } from "../member-usage.ts";

/** By then, a member has run the code of its start. It may never end by itself, so the cache cannot wait for that. */
const saveAfterMs = 2000;

/** @param saveCache undefined if the code cache is current. @returns the exit code. */
export function runMember(args: readonly string[], saveCache: (() => void) | undefined): Promise<number> {
  // V8 refuses a cache that was written with other settings than those at the start of a process.
  if (saveCache !== undefined) delayV8Settings(saveAfterMs, saveCache);
  if (args[0] === "start") return runStart(args.slice(1));
  if (args[0] === "join") return runJoin(args.slice(1));
  return runServer(args, process.env, memberUsage("quorate"));
}
