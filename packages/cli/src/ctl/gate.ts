/** Collects the facts for `member status --can-stop` and `--wait`, again and again until the gate opens. */
import { type ClusterStatusResponse, fitLines, KvError, type MemberHealth } from "@quorate/api";
import { AbortError, durationText, escapeControls } from "@quorate/base";
import { type Caller, Client, isTemporary, type RequestOptions, takeRollCall } from "@quorate/client";
import { CommandError, Exit, outputColumns } from "../io.ts";
import { goQuote } from "../print/go-text.ts";
import { type Context, type ContextWith, toCommandError } from "./context.ts";
import { type GateVerdict, isMeantBy, judgeGate, type MemberFacts } from "./gate-decision.ts";
import { EndpointProbes } from "./gate-probes.ts";
import { memberLine } from "./member-name.ts";

const retryMs = 250;

export interface GateRequest {
  /** The names or IDs of `--can-stop`. */
  readonly words: readonly string[];
  readonly waitMs: number;
}

export interface GateResult extends GateVerdict {
  readonly status: ClusterStatusResponse;
}

export const gateOptions = [
  [
    "can-stop",
    "list",
    "",
    "Fail unless the cluster keeps its quorum without these members; names or IDs, separated by commas",
    { isExact: true },
  ],
  [
    "wait",
    "duration",
    "0s",
    "Wait up to this time for --can-stop, or without it until all voters are healthy; then fail",
  ],
] as const;

/** Returns undefined without both flags. @throws CommandError for an empty name, which an unset variable leaves. */
export function gateRequestOf({ options }: ContextWith<typeof gateOptions>): GateRequest | undefined {
  if (!options.given("can-stop") && !options.given("wait")) return undefined;
  const values = options.given("can-stop") ? options.canStop : [];
  const words = values.flatMap((value) => value.split(",")).map((word) => word.trim());
  if (words.includes(""))
    throw new CommandError(Exit.badArgs, "--can-stop has an empty name", "Give names or IDs, as in --can-stop m2,m3.");
  const waitMs = options.wait;
  if (waitMs < 0) throw new CommandError(Exit.badArgs, "--wait must not be negative");
  return { words: [...new Set(words)], waitMs };
}

/** Without a quorum, the list of members may be outdated, and the gate is closed anyway. */
function checkNames(words: readonly string[], { members, hasQuorum }: ClusterStatusResponse): void {
  const unknown = words.find((word) => !members.some((row) => isMeantBy([word], row)));
  if (unknown === undefined || !hasQuorum) return;
  const explanation = `Give the name or the ID of one of these:${members.map(memberLine).join("")}`;
  throw new CommandError(Exit.badArgs, `no member has the name or ID ${goQuote(unknown)}`, explanation);
}

async function askMembers(
  caller: Caller,
  isAsked: (row: MemberHealth) => boolean,
  request: RequestOptions,
): Promise<MemberFacts> {
  const probes = new EndpointProbes(caller);
  try {
    const rollCall = await takeRollCall(caller, isAsked, request);
    return { ...rollCall, refusals: await probes.refusals(rollCall) };
  } finally {
    probes.close();
  }
}

async function check(caller: Caller, words: readonly string[], request: RequestOptions): Promise<GateResult> {
  const isAsked = (row: MemberHealth): boolean => row.role === "voter" && !isMeantBy(words, row);
  const facts = await askMembers(caller, isAsked, request);
  const { status } = facts;
  checkNames(words, status);
  const isChanging = words.length > 0 && status.hasQuorum && status.operation !== "";
  const history = isChanging ? await new Client(caller).membership.history(request).catch(() => []) : [];
  const steps = isChanging ? history.find(({ id }) => id === status.operation)?.plan?.steps : [];
  // An operation that has just ended has no steps, and the status may not show its result yet.
  return { status, ...judgeGate({ ...facts, words, steps: isChanging && steps?.length === 0 ? undefined : steps }) };
}

/** A learner of etcd refuses the status until it has its vote. */
const mayPass = (error: unknown): boolean =>
  isTemporary(error) || (error instanceof KvError && error.code === "notSupportedForLearner");

/**
 * Returns the first check that opens the gate, or the last one within `waitMs`. The first check always runs to its end.
 *
 * @throws CommandError if no endpoint has answered the last check, and at once for a wrong name or a refused user.
 */
export async function awaitGate(c: Context, { words, waitMs }: GateRequest): Promise<GateResult> {
  const caller = await c.statusCaller();
  const late = new AbortController();
  const timer = caller.time.after(waitMs, () => late.abort());
  const endMs = c.io.nowMs() + waitMs;
  let last: GateResult | CommandError | undefined;
  let told = "";
  try {
    do {
      try {
        last = await check(caller, words, last === undefined ? {} : { signal: late.signal });
        if (last.obstacles.length === 0) break;
      } catch (error) {
        if (error instanceof AbortError && last !== undefined) break;
        if (!mayPass(error)) throw toCommandError(error);
        last = toCommandError(error);
      }
      if (c.io.nowMs() + retryMs >= endMs) break;
      // A reason can have numbers that change with each check.
      const why = last instanceof CommandError ? "No endpoint tells the status." : last.obstacles.join(" ");
      const kind = why.replaceAll(/: [^]*?\.(?= |$)/g, "");
      const left = durationText(1000 * Math.ceil((endMs - c.io.nowMs()) / 1000));
      if (kind !== told) c.io.err(fitLines(`Waiting up to ${left}. ${escapeControls(why)}\n`, outputColumns(c.io)));
      told = kind;
      await c.io.sleep(retryMs, late.signal);
    } while (!late.signal.aborted);
  } finally {
    timer.cancel();
  }
  if (last instanceof CommandError) throw last;
  return last;
}
