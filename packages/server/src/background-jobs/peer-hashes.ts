import {
  AdaptiveTimeouts,
  deadlinesFor,
  type ClusterId,
  errorText,
  type Logger,
  type MemberId,
  silentLogger,
  rpcFailureText,
} from "@quorate/base";
import { type DialSettings, fetchHashKv } from "@quorate/peer";
import type { MemberRecord } from "@quorate/state";
import type { PeerHash } from "./hash-decisions.ts";

/** Time that a member has to hash its data, in addition to the deadline of a question. */
const workMs = 6000;
const timeouts = new AdaptiveTimeouts({ nowMs: () => performance.now() }, deadlinesFor({}));

interface HashJson {
  readonly header?: { readonly revision?: number };
  readonly hash?: number;
  readonly compact_revision?: number;
}

/** Etcd writes −1 before the first compaction, and 0 in some versions. */
const compactRevisionOf = (value: number | undefined): number => (value === undefined || value <= 0 ? -1 : value);

async function hashOf(
  { id, peerUrls }: MemberRecord,
  { clusterId, dial }: HashSource,
  revision: number,
): Promise<PeerHash> {
  const none = (problem: string): PeerHash => ({ id, hash: undefined, storeRevision: 0, problem });
  try {
    const send = (timeoutMs: number) =>
      fetchHashKv(peerUrls, clusterId, revision, { timeoutMs, logger: silentLogger, ...dial });
    const result = await timeouts.call(peerUrls.join(), send, { workMs });
    if (result.kind !== "answer") return none(rpcFailureText(result));
    const answer = result.value;
    if (answer.status !== 200) return none(answer.body.trim());
    const { header, hash, compact_revision: compacted } = JSON.parse(answer.body) as HashJson;
    if (typeof hash !== "number") return none("the answer has no hash");
    const found = { hash, revision, compactRevision: compactRevisionOf(compacted) };
    return { id, hash: found, storeRevision: header?.revision ?? 0, problem: "" };
  } catch (error) {
    return none(errorText(error));
  }
}

/** Where to ask for hashes. */
export interface HashSource {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly logger: Logger;
  readonly dial: DialSettings;
  members(): readonly MemberRecord[];
}

/** Asks all other members for the hash of their keys up to `revision`. */
export async function fetchPeerHashes(source: HashSource, revision: number): Promise<PeerHash[]> {
  const others = source.members().filter(({ id }) => id !== source.memberId);
  return await Promise.all(others.map((member) => hashOf(member, source, revision)));
}
