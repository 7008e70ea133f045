/**
 * Recognizes a member whose release is too old for this one.
 *
 * Suppose that m1 is upgraded from 0.11.0, next to m2 and m3. It does not accept their handshakes, so it counts none of
 * their messages. Without a word about the cause, all three would look healthy, and m1 would serve no write. Such a peer
 * must not pass as etcd either, because then nobody would check its disk.
 */
import type { MemberId, NoResponse } from "@quorate/base";
import { isTooOld } from "@quorate/base/release";
import * as v from "valibot";
import { fromJson, maybe, memberId, object } from "@quorate/datadir";

/** The result of a call that a member of such a release has answered. */
export interface OutdatedAnswer extends NoResponse {
  readonly outdatedId: MemberId;
}

/** What the handshakes of all releases have in common. Those without a release are from 0.10.0 or earlier. */
const senderSchema = object({ handshake: object({ id: memberId, release: maybe(v.string()) }) });

/** Returns undefined unless `body` is a message with the handshake of a release that is too old. */
export function outdatedSenderOf(body: string): OutdatedAnswer | undefined {
  const sender = fromJson(senderSchema, body)?.handshake;
  if (sender === undefined) return undefined;
  const { id, release } = sender;
  if (release !== undefined && !isTooOld(release)) return undefined;
  const why = `it runs Quorate ${release ?? "0.10.0 or earlier"}, which is too old for this release`;
  return { kind: "unknown", why, isOpen: true, isLate: false, outdatedId: id };
}
