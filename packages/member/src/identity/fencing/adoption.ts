/**
 * Ends the fence of a member that has never published, and starts again with an empty directory. Tools retry failed
 * joins that way. The member may have voted with its first disk, so it needs a vote floor, as a copy does. The floor
 * comes from a member with a quorum, or from the other voters.
 */
import { hexId, type Job, type MemberId, noMember } from "@quorate/base";
import type { Floor } from "@quorate/datadir";
import { type Handshake, isEmpty } from "../../peer-rpc/handshake.ts";
import type { CoreContext } from "../../core-context.ts";
import { FloorCollector } from "./floor-collector.ts";
import type { Handshakes } from "../handshake/handshakes.ts";
import { hasPublished, type OwnHandshake } from "../handshake/own-handshake.ts";
import type { OwnFence } from "./own-fence.ts";
import { floorTermMax } from "./vote-floor.ts";
import { closedAmong, type PeerState } from "../handshake/peer-state.ts";

/**
 * Returns the vote floor for the new disk of member `id`, or undefined if that member is unknown or has published. Call
 * this after a linearizable read.
 */
export function confirmNewDisk({ membership, node, storage }: CoreContext, id: MemberId): Floor | undefined {
  if (membership.get(id) === undefined || hasPublished(storage.stateMachine, id)) return undefined;
  return { term: node.term, log: { term: node.termAt(node.commit) ?? 0, index: node.commit } };
}

/** Asks the peers to accept this member's new disk, while the member is fenced with an empty directory. */
export class Adoption {
  readonly #context: CoreContext;
  readonly #handshakes: Handshakes;
  readonly #own: OwnHandshake;
  readonly #fence: OwnFence;
  readonly #job: Job;
  readonly #reports: FloorCollector;

  constructor(context: CoreContext, handshakes: Handshakes, own: OwnHandshake, fence: OwnFence) {
    this.#context = context;
    this.#handshakes = handshakes;
    this.#own = own;
    this.#fence = fence;
    this.#job = context.tasks.job();
    this.#reports = new FloorCollector(context.localId, 0n);
  }

  reconcile(): void {
    if (!this.#job.isDue() || this.#context.storage.identity.record.loss?.isFenced !== true) return;
    const own = this.#own.for();
    if (!isEmpty(own)) return;
    const peers = this.#handshakes.all().filter(({ isReachable, conflict }) => isReachable && !conflict?.forkedAt);
    const helpers = peers.filter(
      ({ handshake }) => handshake?.lead !== noMember && handshake?.receiver?.isPublished === false,
    );
    const helper = helpers.find(({ id, handshake }) => handshake?.lead === id) ?? helpers[0];
    if (helper !== undefined) return this.#job.run(() => this.#poll(helper, own));
    // Without a leader, the reports of the other voters can confirm that this member has never published.
    const reports = this.#reports;
    reports.clearReports();
    for (const { handshake, requestSerial } of peers)
      if (handshake?.receiver?.runId === own.runId && !handshake.receiver.isPublished)
        reports.onReport(handshake, requestSerial);
    const awaited = reports.reconcile(own, { closed: closedAmong(this.#handshakes.all()) });
    for (const id of awaited) if (reports.hasReported(id)) this.#handshakes.wantReport(id);
    const floor = reports.reportedFloor(own);
    if (floor === undefined || awaited.length > 0) return;
    this.#adopt(floor, "the other voters report that this member has never published");
  }

  async #poll({ id }: PeerState, own: Handshake): Promise<void> {
    const { rpc, requestTimeoutMs: workMs } = this.#context;
    const request = { clusterId: own.clusterId, id: own.id };
    const result = await rpc.call(this.#handshakes.urlsOf(id), "newDisk", request, { workMs });
    const floor = result.kind === "answer" ? result.value.floor : undefined;
    if (floor === undefined || !this.#handshakes.isRunning) return;
    this.#adopt(floor, `member ${hexId(id)} has a quorum, and confirms that this member has never published`);
  }

  #adopt(floor: Floor, reason: string): void {
    if (floor.term > floorTermMax) return;
    const { disk } = this.#context.storage.identity.record;
    const known = this.#handshakes.all().map(({ handshake }) => handshake?.receiver?.disk?.generation ?? 0);
    // Members that are down may know a later generation than the reachable ones, but not one after this index.
    const generation = 1 + Math.max(disk.generation, floor.log.index, ...known);
    this.#fence.lift(floor, reason, { disk: { ...disk, generation }, loss: undefined });
  }
}
