/**
 * A follower forwards the renewals of one turn in one HTTP request, because a request costs far more than a renewal.
 *
 * ```
 * request    │ lease ID    │ lease ID    │ …     big-endian int64
 * response   │ TTL seconds │ TTL seconds │ …     0: not renewed
 * ```
 *
 * A batch reports only successes. The follower repeats each other renewal on etcd's path, which tells why it fails.
 */
import { KvError } from "@quorate/api";
import { type LeaseId, type MemberId, toLeaseId } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import { leasePaths } from "../peer-rpc/lease-paths.ts";
import type { LeaseAnswer } from "../options.ts";
import type { MemberContext } from "../context.ts";
import type { Leadership } from "../elections/leadership.ts";
import type { Lessor } from "./lessor.ts";

const renewalsMax = 128;
const fieldBytes = 8;
/** etcd takes no batches. Such a leader may have been upgraded after this time. */
const unsupportedMs = 60_000;

interface Renewal {
  readonly id: LeaseId;
  readonly resolve: (ttlSeconds: number) => void;
}

/** The follower's side. */
export class RenewalBatches {
  readonly #context: MemberContext;
  readonly #leadership: Pick<Leadership, "untilChange">;
  readonly #waiting: Renewal[] = [];
  #unsupported: { readonly leader: MemberId; readonly untilMs: number } | undefined;

  constructor(context: MemberContext, leadership: Pick<Leadership, "untilChange">) {
    this.#context = context;
    this.#leadership = leadership;
  }

  /** @returns the time of the renewed lease in seconds, or 0 if the caller must renew it separately. */
  maybeRenew(id: LeaseId): Promise<number> {
    return new Promise((resolve) => {
      if (this.#leader === undefined) resolve(0);
      else if (this.#waiting.push({ id, resolve }) === 1) this.#context.clock.nextTurn(() => this.#sendAll());
    });
  }

  /** The leader, if it is another member and may take batches. */
  get #leader(): MemberRecord | undefined {
    const { lead, localId, membership, clock } = this.#context;
    const isUnsupported = this.#unsupported?.leader === lead && clock.nowMs() < this.#unsupported.untilMs;
    return lead === localId || isUnsupported ? undefined : membership.get(lead);
  }

  #sendAll(): void {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, renewalsMax);
      this.#send(batch.map(({ id }) => id))
        .then((ttls) => {
          for (const [at, { resolve }] of batch.entries()) resolve(Number(ttls[at] ?? 0));
        })
        .catch((error: unknown) => this.#context.fail(error));
    }
  }

  async #send(ids: readonly LeaseId[]): Promise<readonly bigint[]> {
    const { clock, peerRpc, options } = this.#context;
    const leader = this.#leader;
    if (leader === undefined || ids.length === 1) return [];
    const asked = peerRpc.lease(leader.peerUrls, leasePaths.renewBatch, encode(ids), options.electionMs);
    const answer = await this.#leadership.untilChange(asked).catch(() => undefined);
    if (answer?.status === 404) this.#unsupported = { leader: leader.id, untilMs: clock.nowMs() + unsupportedMs };
    if (answer?.status !== 200 || typeof answer.body === "string") return [];
    return answer.body.length === ids.length * fieldBytes ? decode(answer.body) : [];
  }
}

/**
 * The leader's side. All renewals wait for the same confirmation of the leader. After the first has ended, it waits for at
 * most a heartbeat, so that a lease that is being revoked does not hold up the others.
 */
export async function answerBatch(
  { clock, options }: MemberContext,
  lessor: Pick<Lessor, "renew" | "isPrimary">,
  body: Uint8Array,
): Promise<LeaseAnswer> {
  if (body.length % fieldBytes !== 0 || body.length > renewalsMax * fieldBytes) {
    return { status: 400, body: `a batch must have at most ${renewalsMax} lease IDs of ${fieldBytes} bytes` };
  }
  // The sender may have reached this member at a virtual IP of the leader. After a refusal, it uses another URL.
  if (!lessor.isPrimary) return { status: 503, body: "this member is not the leader" };
  const ids = decode(body);
  const ttls = ids.map(() => 0n);
  const renewals = ids.map(async (id, at) => {
    try {
      ttls[at] = BigInt(await lessor.renew(toLeaseId(id)));
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
    }
  });
  if (renewals.length > 0) await Promise.race(renewals);
  await new Promise<void>((resolve, reject) => {
    const timer = clock.startTimer(options.heartbeatMs, resolve);
    Promise.all(renewals)
      .finally(() => timer.cancel())
      .then(() => resolve(), reject);
  });
  return { status: 200, body: encode(ttls) };
}

function encode(values: readonly bigint[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(values.length * fieldBytes));
  for (const [at, value] of values.entries()) view.setBigInt64(at * fieldBytes, value);
  return new Uint8Array(view.buffer);
}

function decode(bytes: Uint8Array): bigint[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: bytes.length / fieldBytes }, (_, at) => view.getBigInt64(at * fieldBytes));
}
