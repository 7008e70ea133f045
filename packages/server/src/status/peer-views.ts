/** Asks other members for their views. A question outlives the status call that has caused it, so slow answers arrive too. */
import { type ClusterStatusResponse, decodeClusterStatusResponse } from "@quorate/api";
import {
  answered,
  type RpcResult,
  AdaptiveTimeouts,
  noResponse,
  deadlinesFor,
  errorText,
  type MemberId,
  timedOut,
} from "@quorate/base";
import type { Member } from "@quorate/member";
import type { RemoteMember } from "@quorate/datadir";
import { raceUrls } from "@quorate/peer";

/** `foreign`: the server does not have the path. `closed` also stands for a URL at which something else answers. */
export type PeerViewAnswer = RpcResult<ClusterStatusResponse | "unimplemented">;

/** Posts to a peer URL over a connection that stays open. */
export type PostStatus = (
  url: string,
  body: Uint8Array,
  timeoutMs: number,
) => Promise<RpcResult<{ readonly status: number; readonly bytes: Uint8Array }>>;

/** After this time, the caller goes on with `unknown`. A status call waits for it at most twice. */
const waitMs = 900;
/** An answer that has come after the wait counts for this time, which includes the next round. */
const freshMs = 2000;

interface Question {
  readonly startedMs: number;
  readonly result: Promise<PeerViewAnswer>;
  staleAtMs: number;
}

export class PeerViews {
  readonly #member: Member;
  readonly #post: PostStatus;
  readonly #timeouts: AdaptiveTimeouts;
  readonly #open: Map<MemberId, Question> = new Map();

  constructor(member: Member, post: PostStatus) {
    const { lastMs } = deadlinesFor(member.options);
    this.#member = member;
    this.#post = post;
    // No caller waits for the whole deadline, so the first one can be long.
    this.#timeouts = new AdaptiveTimeouts(member.clock, { firstMs: lastMs / 2, lastMs });
  }

  /**
   * @param report about the disk and the connections of this member.
   * @param isUrgent sends the report also while an earlier question is open.
   */
  async call(peer: RemoteMember, report: Uint8Array, isUrgent = false): Promise<PeerViewAnswer> {
    const { clock } = this.#member;
    for (const [id, { staleAtMs }] of this.#open) if (clock.nowMs() >= staleAtMs) this.#open.delete(id);
    const question = (isUrgent ? undefined : this.#open.get(peer.id)) ?? this.#start(peer, report);
    if (!isUrgent) this.#open.set(peer.id, question);
    const result = await new Promise<PeerViewAnswer | undefined>((resolve, reject) => {
      const timer = clock.startTimer(waitMs, () => resolve(undefined));
      question.result.finally(() => timer.cancel()).then(resolve, reject);
    });
    if (result !== undefined) question.staleAtMs = 0;
    return result ?? timedOut(clock.nowMs() - question.startedMs, false);
  }

  #start({ id, peerUrls }: RemoteMember, report: Uint8Array): Question {
    const { clock } = this.#member;
    const result = this.#timeouts.call(peerUrls.join(), async (timeoutMs) => {
      const send = (url: string, ms: number): Promise<PeerViewAnswer> => this.#askAt(url, id, report, ms);
      const answer = await raceUrls(peerUrls, { timeoutMs, send }, clock);
      question.staleAtMs = answer.kind === "answer" ? clock.nowMs() + freshMs : 0;
      return answer;
    });
    const question: Question = { startedMs: clock.nowMs(), result, staleAtMs: Number.POSITIVE_INFINITY };
    return question;
  }

  async #askAt(url: string, id: MemberId, report: Uint8Array, timeoutMs: number): Promise<PeerViewAnswer> {
    if (this.#member.cloneGuard.blocks([url])) return noResponse("--peers does not lead there", false);
    const result = await this.#post(url, report, timeoutMs);
    if (result.kind !== "answer") return result;
    const { status, bytes } = result.value;
    if (status === 404) return answered("unimplemented");
    try {
      const view = status === 200 ? decodeClusterStatusResponse(bytes) : undefined;
      const isItself = view?.header?.clusterId === this.#member.clusterId && view.header.memberId === id;
      return isItself ? answered(view) : { kind: "closed" };
    } catch (error) {
      return noResponse(errorText(error), true);
    }
  }
}
