/**
 * Tells a member without a leader whether the others may be committing writes without it.
 *
 * Suppose that m1 hears nothing of m2 and m3. They may be down, or they may be a quorum on the other side of a network
 * partition. But if the machine of m2 refuses connections, m2 does not run, and m3 alone commits nothing. Then m1 misses
 * no write. The price is that a firewall which rejects connections hides a partition.
 */
import { hasQuorum } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import type { ConfState } from "@quorate/raft";
import type { MemberContext } from "../context.ts";

/** The transport dials a closed port at least every 2 s. An older refusal says nothing about the present. */
const refusalLastsMs = 5000;

/** Tells whether the voters that are not `absent` have a majority, in both halves of a joint configuration. */
export function hasQuorumWithout(
  { voters, votersOutgoing }: Pick<ConfState, "voters" | "votersOutgoing">,
  absent: readonly MemberId[],
): boolean {
  const halves = [voters, votersOutgoing];
  return hasQuorum(halves.map((half) => half.map((id) => ({ zone: "", isHealthy: !absent.includes(id) }))));
}

export class OtherQuorum {
  readonly #context: MemberContext;
  /** When each member has last refused a connection. */
  readonly #refusedMs: Map<MemberId, number> = new Map();

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Called when all ports of the member `id` are closed. */
  onGone(id: MemberId): void {
    this.#refusedMs.set(id, this.#context.clock.nowMs());
  }

  get mayExist(): boolean {
    const { clock, localId, node } = this.#context;
    const gone = [...this.#refusedMs].filter(([, ms]) => clock.nowMs() - ms < refusalLastsMs).map(([id]) => id);
    return hasQuorumWithout(node.status().config, [localId, ...gone]);
  }
}
