import { decodeLeaseCheckpointRequest, decodeLeaseRevokeRequest } from "@quorate/api";
import { hexId, type LeaseId } from "@quorate/base";
import { parseRaftRequest, RequestKind } from "@quorate/state";
import { LeaseTime } from "../../invariants/lease-time.ts";
import { operationNumberOf } from "../operation-number.ts";
import { modelKeyOf } from "../../invariants/key-value-model.ts";
import { check } from "../../invariants/violation.ts";
import type { World } from "../../world.ts";
import { LeaseClient } from "./lease-client.ts";
import { LockHistory } from "./lock-history.ts";

/** At the end of a run, leases with at most this time to live must have ended. */
const awaitedSeconds = 2;

/**
 * Clients with leases, with keys that are attached to them, and with one lock, during all faults. No lease may end
 * early and no key may outlive its lease (I16). A client that has lost the lock may not write the protected key after
 * another client has got the lock (G5).
 */
export class LeaseClients {
  readonly world: World;
  readonly time: LeaseTime;
  readonly locks: LockHistory;
  /** The faults are over, and no client renews its lease any more. */
  faultsEnded = false;
  /** Time to live in seconds of each lease that a client requested. */
  readonly requestedTtl: Map<LeaseId, number> = new Map();
  #count = 0;
  #seenIndex = 0;

  constructor(world: World) {
    this.world = world;
    this.time = new LeaseTime(world);
    this.locks = new LockHistory(world.model);
  }

  start(count: number): void {
    this.#count = count;
    if (count > 0) this.world.afterEvent.push(() => this.#followLog());
    for (let i = 0; i < count; i++) new LeaseClient(this, `l${i + 1}`).later();
  }

  finish(): void {
    this.faultsEnded = true;
  }

  /** The leases that have not ended yet, except for long ones. */
  get unfinished(): string[] {
    const ids = [...this.world.model.leases.keys()];
    return ids.filter((id) => (this.requestedTtl.get(id) ?? 0) <= awaitedSeconds).map((id) => `lease ${hexId(id)}`);
  }

  /** Reads checkpoints and revocations from the entries that were committed since the last event. */
  #followLog(): void {
    const { globalLog } = this.world;
    for (; this.#seenIndex < globalLog.commit; this.#seenIndex++) {
      const entry = globalLog.committed(this.#seenIndex + 1);
      if (entry !== undefined) this.time.onCommitted(entry.term);
      if (entry === undefined || entry.type !== 0 || entry.data.length === 0) continue;
      const { kind, body, origin } = parseRaftRequest(entry.data);
      if (kind === RequestKind.leaseCheckpoint) {
        for (const { id, remainingTtl } of decodeLeaseCheckpointRequest(body).checkpoints) {
          this.time.onCheckpoint(id, remainingTtl);
        }
      }
      if (kind !== RequestKind.leaseRevoke || operationNumberOf(body) !== undefined) continue;
      this.time.onExpired({ id: decodeLeaseRevokeRequest(body).id, term: entry.term, origin });
    }
    this.time.checkSuccession();
  }

  /** Compares the leases and their keys on all members with the model, after all have applied the same entries. */
  verify(): void {
    if (this.#count === 0) return;
    const { nodes, model } = this.world;
    const expected = describe([...model.leases].map(([id, keys]) => [id, [...keys]]));
    for (const { name, member } of nodes) {
      if (member === undefined || member.applied !== model.index) continue;
      const { leases } = member.stateMachine;
      const found = describe(leases.list().map(({ id }) => [id, leases.keysOf(id).map(modelKeyOf)]));
      check(found === expected, "I16", () => `the leases of ${name} are ${found}, and ${expected} are right`);
    }
    this.locks.verify();
  }
}

const describe = (leases: readonly (readonly [LeaseId, readonly string[]])[]): string =>
  leases
    .map(([id, keys]) => `${id}: ${[...keys].sort().join(" ")}`)
    .sort()
    .join("; ");
