/** What one round of `admission-loop.ts` consists of, and the steps that all start modes share. */
import { hexId, type MemberId, rpcFailureText, toClusterId } from "@quorate/base";
import { BootError, type FirstLogPlan } from "@quorate/datadir";
import type { JoinerInfo, RemoteCluster } from "@quorate/member";
import type { Obstacle, Urls } from "./start-decision.ts";
import type { StartPorts } from "./start-ports.ts";

/** The time that the leader gets for a replacement, which takes several membership changes. */
const decideMs = 30_000;

/** The member must ask again. */
export interface AdmissionWait {
  readonly kind: "wait";
  readonly reason: string;
  readonly obstacle?: Obstacle;
}

/** The wait has ended, because the directory must be read again. */
export interface Reopen {
  readonly kind: "reopen";
}

export type RoundOutcome = FirstLogPlan | AdmissionWait | Reopen;

/** The part of the loop that depends on the start mode. */
export interface AdmissionRound<Facts> {
  /** The warning of a machine that waits. */
  readonly message: string;
  readonly pauseMs: number;
  /** Runs once, before the first round. */
  prepare(): Promise<void>;
  collect(): Promise<Facts>;
  act(facts: Facts): Promise<RoundOutcome>;
  onWait?(wait: AdmissionWait): Promise<void>;
}

export function joinPlan({ clusterId, members }: RemoteCluster, memberId: MemberId): FirstLogPlan {
  return {
    kind: "join",
    memberId,
    clusterId: toClusterId(clusterId),
    remotes: members.filter(({ id }) => id !== memberId),
  };
}

/**
 * Asks a leader to admit the machine. `member/controllers/joining/rejoin-handler.ts` answers, even for a machine that was
 * never a member.
 *
 * @param cause the command or the flag that asks, for messages.
 * @returns undefined if the cluster does not admit the machine.
 */
export async function askLeader(
  { rpc, logger }: StartPorts,
  joiner: JoinerInfo,
  urls: Urls,
  cause: string,
): Promise<FirstLogPlan | AdmissionWait | undefined> {
  const result = await rpc.call(urls, "rejoin", joiner, { workMs: decideMs });
  if (result.kind !== "answer") {
    const why = result.kind === "unimplemented" ? "it does not know this request" : rpcFailureText(result);
    return { kind: "wait", reason: `${urls.join(",")} has not decided (${why})` };
  }
  const decision = result.value;
  if (decision.kind === "absent") return undefined;
  if (decision.kind === "wait") return { kind: "wait", reason: decision.reason };
  if (decision.kind !== "join")
    throw new BootError(`${cause}: ${decision.reason}; stop it first, or give this member another name and peer URL`);
  logger.log("info", `${cause}: joining the running cluster`, { "local-member-id": hexId(decision.id) });
  return joinPlan(decision, decision.id);
}
