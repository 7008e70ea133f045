/**
 * Refuses to start with a copy of a data directory if the original member runs. Otherwise both would vote with the same
 * identity, and each would get messages for the other. The refusal is stored, because a supervisor retries the copy
 * until the original reboots.
 */
import { clauseFor } from "@quorate/api";
import { findFastest, hexId, type MemberId, sleepOn, type NoResponse } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import { BootError, ownMachine, type Storage } from "@quorate/datadir";
import type { MemberOptions, MemberPorts } from "@quorate/member";
import { startPortsOf } from "./start-ports.ts";
import { checkNameIsFree } from "./taken-name.ts";

/** The deadline for an address that accepts no connection has reached its maximum after this number of rounds. */
const roundsMax = 3;

export interface SilenceFacts {
  /** The result at a URL of this member that this machine does not have. */
  readonly result: NoResponse;
  /** Whether the leader has a live connection to this member. Undefined if no leader has answered. */
  readonly isHeardByLeader: boolean | undefined;
  readonly round: number;
}

/**
 * Tells whether `quorate start` asks the silent old address of its member again. Silence does not prove that the member
 * has left it. The start goes on if the leader does not hear the member either, unless the port is open, as that of a
 * paused process is. Without a leader it goes on after `roundsMax` at the latest, because the others may need its vote.
 */
export function asksAgain({ result, isHeardByLeader, round }: SilenceFacts): boolean {
  if (result.isLate && result.isOpen) return true;
  return isHeardByLeader ?? (result.isLate && round < roundsMax);
}

function refusal(options: MemberOptions, id: MemberId, finding: string): BootError {
  const machine = { ...ownMachine(options), id };
  const move = [
    { clause: "stop the other process" },
    { clause: "copy its directory again" },
    "start",
    "update-url",
  ] as const;
  return new BootError(
    `member ${hexId(id)} ${finding}, and --data-dir ${options.dataDir} is a copy of its data; ` +
      `if the other directory is lost for good, ${clauseFor(machine, "trust-copy")}, which can lose the writes since the copy; ` +
      `to add a member, choose another --name, ${clauseFor({ ...machine, name: "NAME" }, "move-away", "add")}; ` +
      `to move this member, ${clauseFor(machine, ...move)}`,
  );
}

/** Returns the first value that `ask` gets of one of `others`. */
async function firstOf<T>(
  others: readonly MemberRecord[],
  ask: (urls: readonly string[]) => Promise<T | undefined>,
): Promise<T | undefined> {
  const values = others.map(({ peerUrls }) => ask(peerUrls));
  return await findFastest(values, async (value) => (await value) !== undefined);
}

/**
 * Looks for the running member at the peer URLs in its own data, and at those that another member knows, because the
 * member may have moved after the copy was made. With etcd's flags, silent members delay a start by only one deadline.
 *
 * @throws BootError that names the URL of the running member.
 */
async function refuseIfRunning(
  options: MemberOptions,
  ports: MemberPorts,
  { memberId, clusterId, identity, logged }: Storage,
): Promise<void> {
  const { clock, logger, rpc, mode } = startPortsOf(options, ports);
  const recorded = logged.members.find(({ id }) => id === memberId)?.peerUrls;
  const others = logged.members.filter(({ id }) => id !== memberId);
  // Not a member yet, or already removed. A single member has nobody to disturb, so a copy may run for a test.
  if (recorded === undefined || others.length === 0) return;
  const checkAt = async (url: string): Promise<void> => {
    for (let round = 1; ; round++) {
      const result = await rpc.runsAs([url], { clusterId, memberId });
      if (result.kind === "answer" && result.value) {
        await identity.save({ refusedFor: url });
        throw refusal(options, memberId, `already runs at ${url}`);
      }
      if (result.kind !== "unknown" || mode.kind !== "start" || options.advertisePeerUrls.includes(url)) return;
      const isHeardByLeader = await firstOf(others, async (urls) => {
        const report = await rpc.call(urls, "report", {});
        if (report.kind !== "answer" || report.value.kind !== "member") return undefined;
        const { handshake, connected } = report.value;
        return handshake.clusterId === clusterId && handshake.lead === handshake.id
          ? connected.includes(memberId)
          : undefined;
      });
      if (!asksAgain({ result, isHeardByLeader, round })) return;
      const advice = "if it runs there, stop one of the two processes";
      logger.log("warn", "waiting, because this member may run at its old address", {
        url,
        reason: result.why,
        advice,
      });
      if (!result.isLate) await sleepOn(clock, rpc.deadlines.firstMs);
    }
  };
  const told = firstOf(others, async (urls) => {
    const list = await rpc.members(urls);
    return list.kind === "answer" ? (list.value.members.find(({ id }) => id === memberId)?.peerUrls ?? []) : undefined;
  });
  await Promise.all(recorded.map(checkAt));
  await Promise.all(((await told) ?? []).filter((url) => !recorded.includes(url)).map(checkAt));
}

/**
 * @throws BootError if this member takes the name of another one, runs elsewhere, or has done so at an earlier start of
 * this directory.
 */
export async function checkNoDuplicateMember(
  options: MemberOptions,
  ports: MemberPorts,
  storage: Storage,
): Promise<void> {
  const { members } = storage.logged;
  const own = members.find(({ id }) => id === storage.memberId);
  const otherNames = members.flatMap((one) => (one === own ? [] : one.name));
  checkNameIsFree(options.name, own?.name ?? "", otherNames);
  await refuseIfRunning(options, ports, storage);
  const { refusedFor } = storage.identity.record;
  if (refusedFor === undefined) return;
  if (options.trustCopy !== true && options.forceNewCluster !== true)
    throw refusal(options, storage.memberId, `ran at ${refusedFor} during an earlier start`);
  await storage.identity.save({ refusedFor: undefined });
}
