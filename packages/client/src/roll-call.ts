/**
 * Finds out which voters answer now, and have caught up.
 *
 * A status alone cannot tell. Suppose that m3 hangs since half a second. Its leader still calls it healthy, and a script
 * that now stopped m2 would leave m1 without a quorum.
 *
 * So each voter must serve a linearizable read at its client URL. If this machine does not reach that URL, the status
 * must show a contact from well after the call began, and a log with all that was committed by then. That takes a second.
 */
import {
  ClusterMethods,
  type ClusterStatusResponse,
  decodeMemberListResponse,
  encodeMemberListRequest,
  KVMethods,
  type MemberHealth,
  Status,
} from "@quorate/api";
import { type ClusterId, durationText, type MemberId } from "@quorate/base";
import type { Caller } from "./caller.ts";
import type { CallerRequest } from "./calling/options.ts";
import { readClusterStatus } from "./cluster-status.ts";
import type { Endpoint } from "./endpoint.ts";
import { codeOfMessage } from "./errors.ts";
import { decoded, healthRead, statusAt, statusEndpoints } from "./etcd-status.ts";
import { withUsableUrls } from "./member-urls.ts";
import { throwIfAborted } from "./signals.ts";
import { StatusCalls } from "./status-calls.ts";

/** What a member has shown during the call. @internal */
export type Presence = { readonly kind: "serves" | "heard" } | { readonly kind: "absent"; readonly why: string };

/** @internal */
export interface RollCall {
  /** Read after the members have answered. */
  readonly status: ClusterStatusResponse;
  /** It lacks the members that were not asked. Without a quorum, none is. */
  readonly presence: ReadonlyMap<MemberId, Presence>;
}

/** A leader records a contact up to a heartbeat late, and a member that shuts down still answers it for a moment. */
const settleMs = 1000;
const lookPauseMs = 100;
/** The status must show the contact within this time after `settleMs`. */
const looksMs = 2000;

const silent: Presence = { kind: "absent", why: "has not answered during this check" };

/** Returns undefined if another member has answered, as behind a load balancer. */
async function readAt(calls: StatusCalls, to: Endpoint, id: MemberId, version: string): Promise<Presence | undefined> {
  const timeoutMs = calls.leftMs;
  // Each user may list the members, but etcd 3.4 cannot do that linearizably. It checks a permission after the wait.
  const isRange = version.startsWith("3.4.");
  const outcome = isRange
    ? await calls.send(to, KVMethods.range, healthRead())
    : await calls.send(to, ClusterMethods.memberList, encodeMemberListRequest({ linearizable: true }));
  if (outcome.ok)
    return isRange || decoded(outcome, decodeMemberListResponse)?.header?.memberId === id
      ? { kind: "serves" }
      : undefined;
  const code = codeOfMessage(outcome.message);
  if (isRange && (code === "permissionDenied" || code === "userEmpty")) return { kind: "serves" };
  // These refusals say nothing about the health of the member.
  if (code === "notSupportedForLearner" || code === "permissionDenied" || code === "userEmpty") return undefined;
  const why =
    outcome.status === Status.deadlineExceeded
      ? `has not served a read within ${durationText(1000 * Math.ceil(timeoutMs / 1000))}`
      : `has failed a read (${outcome.message})`;
  return { kind: "absent", why };
}

/** Asks at the client URLs, and at the endpoints, which may lead to a member through a port mapping. */
async function askDirectly(
  calls: StatusCalls,
  clusterId: ClusterId,
  members: readonly MemberHealth[],
  asked: readonly MemberHealth[],
): Promise<Map<MemberId, Presence>> {
  const found = new Map<MemberId, Presence>();
  if (asked.length === 0) return found;
  await new Promise<unknown>((resolve) => {
    const ask = async (to: Endpoint): Promise<void> => {
      const status = await statusAt(calls, to, clusterId);
      const id = asked.find((row) => row.id === status?.header?.memberId)?.id;
      if (status === undefined || id === undefined) return;
      const presence = await readAt(calls, to, id, status.version);
      if (presence !== undefined && found.get(id)?.kind !== "serves") found.set(id, presence);
      if (asked.every((row) => found.get(row.id)?.kind === "serves")) resolve(undefined);
    };
    const questions = new Map(calls.endpoints.map((to) => [to.text, ask(to)]));
    const askListed = async (from: Endpoint): Promise<unknown> => {
      const rows = (await withUsableUrls(calls, from, members)).filter((row) => asked.some(({ id }) => id === row.id));
      const listed = statusEndpoints(from, rows).map((to) => questions.getOrInsertComputed(to.text, () => ask(to)));
      return await Promise.allSettled(listed);
    };
    // A question that fails proves nothing, so the status decides about its member.
    Promise.allSettled([...questions.values(), ...calls.endpoints.map(askListed)]).then(resolve, resolve);
  });
  return new Map(found);
}

/** Judges a member by its row in a status. @param sinceMs the age of the oldest contact that counts. */
function presenceIn(status: ClusterStatusResponse, row: MemberHealth, sinceMs: number, commit: number): Presence {
  if (row.lastContactMs < 0 || row.lastContactMs > sinceMs) return silent;
  if (row.isLagUnknown) return { kind: "absent", why: `does not tell its progress at ${row.clientUrls.join()}` };
  return status.commitIndex - row.lagEntries < commit
    ? { kind: "absent", why: "has not caught up" }
    : { kind: "heard" };
}

/**
 * Reads the status, and makes sure of the members for which `isAsked` holds.
 *
 * @throws like `readClusterStatus`.
 * @internal
 */
export async function takeRollCall(
  caller: Caller,
  isAsked: (member: MemberHealth) => boolean,
  request: CallerRequest = {},
): Promise<RollCall> {
  const first = await readClusterStatus(caller, request);
  if (!first.hasQuorum || first.header === undefined) return { status: first, presence: new Map() };
  const settledMs = caller.nowMs() + settleMs;
  const calls = new StatusCalls(caller, request, caller.nowMs() + (request.timeoutMs ?? caller.timeoutMs));
  // Only for members of etcd can the direct answer overrule the status.
  const candidates = first.members.filter((row) => isAsked(row) && (row.state === "healthy" || row.isForeign));
  const direct = await askDirectly(calls, first.header.clusterId, first.members, candidates).finally(() =>
    calls.close(),
  );
  throwIfAborted(request.signal);
  const endMs = Math.max(settledMs, caller.nowMs()) + looksMs;
  // A follower can pass on one late answer of its leader, so two looks in a row must agree.
  for (let before: RollCall | undefined; ;) {
    const sinceMs = caller.nowMs() - settledMs;
    const status = await readClusterStatus(caller, request);
    const rows = status.members.filter(isAsked);
    // A member may have stopped since its answer.
    for (const { id, state } of rows)
      if (state === "unreachable" && candidates.some((one) => one.id === id && one.state !== state)) direct.delete(id);
    const presence = new Map(
      rows.map((row) => [row.id, direct.get(row.id) ?? presenceIn(status, row, sinceMs, first.commitIndex)]),
    );
    const open = rows.filter(({ id, state }) => state === "healthy" && !direct.has(id));
    const unsure = open.filter(
      ({ id }) => presence.get(id)?.kind !== "heard" || before?.presence.get(id)?.kind !== "heard",
    );
    if (unsure.length === 0 || !status.hasQuorum) return { status, presence };
    if (caller.nowMs() >= endMs && before !== undefined && sinceMs >= 0) {
      for (const { id } of unsure)
        if (presence.get(id)?.kind === "heard") presence.set(id, before.presence.get(id) ?? silent);
      return { status, presence };
    }
    before = { status, presence };
    await caller.pause(Math.max(0, settledMs - caller.nowMs()) + lookPauseMs, request.signal);
  }
}
