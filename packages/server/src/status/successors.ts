/** The new machines that ask to join under the name of a member, so that the status can show their wait. */
import type { Successor } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import { settingsOf } from "@quorate/datadir";
import { type Member, parseRequest } from "@quorate/member";

/** A machine asks again a second after each answer, and that answer can wait 8 s for the old member. */
const keptMs = 12_000;
const urlsMax = 4;
const urlLengthMax = 200;

interface JoinRequest {
  readonly peerUrls: string[];
  readonly atMs: number;
}

/** The last request for each member, at each member that was asked. A machine asks the leader. */
const requests: WeakMap<Member, Map<MemberId, JoinRequest>> = new WeakMap();

/** @param body of any call that a machine has sent to the peer port. */
export function noteJoinRequest(member: Member, body: string): void {
  // Most calls are handshakes, which need not be parsed twice.
  const parsed = body.includes('"rejoin"') ? parseRequest(body) : undefined;
  if (parsed?.kind !== "rejoin" || parsed.request.start === undefined) return;
  const { name, peerUrls, start } = parsed.request;
  const old = member.stateMachine.membership.list().find((one) => one.name === name);
  // A machine with the address or the files of the member does not wait.
  if (old === undefined || start.former?.id === old.id || old.peerUrls.some((url) => peerUrls.includes(url))) return;
  const atMs = member.clock.nowMs();
  const recent = [...(requests.get(member) ?? [])].filter(([, one]) => atMs - one.atMs < keptMs);
  const shown = peerUrls.slice(0, urlsMax).map((url) => url.slice(0, urlLengthMax));
  requests.set(member, new Map(recent).set(old.id, { peerUrls: shown, atMs }));
}

/** Returns the machine that waits to replace the member `id`. */
export function waitingSuccessor(member: Member, id: MemberId): Successor | undefined {
  const request = requests.get(member)?.get(id);
  if (request === undefined || member.clock.nowMs() - request.atMs >= keptMs) return undefined;
  const { replaceAfterMs } = settingsOf(member.stateMachine.extension);
  return { peerUrls: request.peerUrls, replaceAfterMs: Number.isFinite(replaceAfterMs) ? replaceAfterMs : 0 };
}
