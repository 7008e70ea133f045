import {
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
  encodePutRequest,
  newDeleteRangeRequest,
  newPutRequest,
} from "@quorate/api";
import { type LeaseId, type Term, toLeaseId, utf8Encode } from "@quorate/base";
import type { Member } from "@quorate/member";
import { RequestKind } from "@quorate/state";
import { RandomStream } from "../../time/random-stream.ts";
import { EventKind } from "../../time/scheduler.ts";
import { withOperationNumber } from "../operation-number.ts";
import type { LeaseTime } from "../../invariants/lease-time.ts";
import type { World } from "../../world.ts";
import { LockClient } from "./lock-client.ts";
import type { LockHistory } from "./lock-history.ts";
import { proposeAndWait } from "./propose.ts";

const checkIntervalUs = 300_000;
/** A client waits this long for a response before it sends another request. */
const busyUs = 9_000_000;
const noLease = toLeaseId(0n);
const spareSeconds = [2, 3, 4, 5];
const keys = ["lease/key1", "lease/key2", "lease/key3"];

/** Marks revocations that a client requested, as opposed to those of the leader. */
const byClient = 0xffff_ffff;

/** What the lease clients of a run share. */
interface SharedLeaseState {
  readonly world: World;
  readonly time: LeaseTime;
  readonly locks: LockHistory;
  /** Time to live in seconds of each lease that a client requested. */
  readonly requestedTtl: Map<LeaseId, number>;
  readonly faultsEnded: boolean;
}

/**
 * A client that keeps a lease alive, and uses it for keys and a lock.
 *
 * Like clients of etcd, it stays with one member until that member refuses a request or stays silent for too long. So a
 * member that was paused or restarted receives requests that refer to its earlier state.
 */
export class LeaseClient {
  readonly name: string;
  readonly clients: SharedLeaseState;
  readonly random: RandomStream;
  lease: LeaseId = noLease;
  readonly #lock: LockClient;
  #ttl = 0;
  #nextRenewalUs = 0;
  /** The client changes to another member after this time without a response. Infinity: it never does. */
  readonly #patienceUs: number;
  /** Number of the machine that the client is connected to. */
  #at: number;
  /** Time of the oldest renewal without a response; 0 when there is none. */
  #waitsSinceUs = 0;
  #isBusy = false;
  /** Renews the lease as often as possible instead of after a third of its time to live. */
  readonly #isEager: boolean;

  constructor(clients: SharedLeaseState, name: string) {
    this.clients = clients;
    this.name = name;
    this.random = new RandomStream(clients.world.plan.seed, `lease ${name}`);
    this.#at = this.random.below(7);
    this.#patienceUs = this.random.pick([1_000_000, 5_000_000, Number.POSITIVE_INFINITY]);
    this.#isEager = this.random.chance(400);
    this.#lock = new LockClient(this);
  }

  later(): void {
    this.clients.world.scheduler.after(this.random.below(2 * checkIntervalUs), EventKind.client, undefined, () => {
      if (this.clients.faultsEnded) return;
      this.#act();
      this.later();
    });
  }

  /**
   * Sends a request to the client's member.
   *
   * @param run executes the request at the member, and resolves with a function that handles the response. The client
   * gets no response when the process has ended.
   */
  ask(run: (member: Member) => Promise<() => void>): void {
    const { scheduler, nodes, plan } = this.clients.world;
    const { process, member } = nodes[this.#at % nodes.length] ?? {};
    if (process === undefined || member === undefined) {
      this.#move();
      return;
    }
    const event = scheduler.after(1 + this.random.below(2 * plan.latencyUs), EventKind.client, process, () => {
      run(member).then(
        (take) => {
          if (process.alive) this.clients.world.guard(take);
        },
        () => this.#move(),
      );
    });
    // A process that resumes after a pause reads its connections in any order.
    event.isFirst = this.random.chance(500);
  }

  #move(): void {
    this.#at += 1;
    this.#waitsSinceUs = 0;
  }

  #act(): void {
    const { nowUs } = this.clients.world.scheduler;
    if (this.lease !== noLease && nowUs >= this.#nextRenewalUs) this.#renew(nowUs);
    if (this.#isBusy || this.random.chance(500)) return;
    if (this.lease === noLease) this.#grant(nowUs);
    else this.#use(nowUs);
  }

  #use(nowUs: number): void {
    const choice = this.random.below(100);
    if (choice < 4) this.#revoke();
    // Sometimes a client stops its renewals until about the end of the lease.
    else if (choice < 12)
      this.#nextRenewalUs = nowUs + this.#ttl * 1_000_000 + this.random.between(-400_000, 1_500_000);
    else if (choice < 18) this.#grantSpares(nowUs);
    else if (choice < 40) this.#change();
    else this.#lock.act();
  }

  /** Sends one request, and no other one until it has a response or the client gives up. */
  #do(run: (member: Member) => Promise<() => void>): void {
    this.#isBusy = true;
    const free = (): void => {
      this.#isBusy = false;
    };
    this.clients.world.scheduler.after(busyUs, EventKind.client, undefined, free);
    this.ask(async (member) => {
      try {
        return await run(member);
      } finally {
        free();
      }
    });
  }

  #grant(askedUs: number): void {
    const ttl = this.random.pick([2, 2, 3, 5, 10]);
    this.#do(
      this.#granting(ttl, (id) => {
        this.lease = id;
        this.#ttl = ttl;
        this.#onRenewed(id, askedUs);
      }),
    );
  }

  #granting(ttl: number, take: (id: LeaseId) => void): (member: Member) => Promise<() => void> {
    const id = toLeaseId(BigInt(1 + this.random.below(2 ** 31)));
    this.clients.requestedTtl.set(id, ttl);
    return async (member) => {
      const outcome = await proposeAndWait(member, RequestKind.leaseGrant, encodeLeaseGrantRequest({ id, ttl }));
      return () => {
        if (outcome.kind === "leaseGrant") take(id);
      };
    };
  }

  /** Grants leases that nobody renews. They end one after the other, so that some are about to end at any time. */
  #grantSpares(askedUs: number): void {
    for (const ttlSeconds of spareSeconds) {
      this.ask(this.#granting(ttlSeconds, (id) => this.clients.time.onAnswer(id, { askedUs, ttlSeconds })));
    }
  }

  /** Sends a renewal without waiting for the ones before it, so a silent member receives several. */
  #renew(askedUs: number): void {
    if (this.#waitsSinceUs === 0) this.#waitsSinceUs = askedUs;
    else if (askedUs - this.#waitsSinceUs > this.#patienceUs) this.#move();
    const { lease } = this;
    this.ask(async (member) => {
      const ttl = await member.leases.keepAlive(lease);
      const term = member.isLeader ? member.term : undefined;
      return () => {
        if (ttl > 0) this.#onRenewed(lease, askedUs, term);
        else if (this.lease === lease) this.#forget();
      };
    });
  }

  #onRenewed(lease: LeaseId, askedUs: number, term?: Term): void {
    this.#waitsSinceUs = 0;
    this.clients.time.onAnswer(lease, { askedUs, ttlSeconds: this.clients.requestedTtl.get(lease) ?? 0, term });
    const nextUs = this.clients.world.scheduler.nowUs + (this.#isEager ? 0 : (this.#ttl * 1_000_000) / 3);
    if (lease === this.lease) this.#nextRenewalUs = Math.max(this.#nextRenewalUs, nextUs);
  }

  /** Revokes the lease, and then asks for it at once. The leader may not have applied the revocation yet. */
  #revoke(): void {
    const id = this.lease;
    const body = withOperationNumber(encodeLeaseRevokeRequest({ id }), byClient);
    this.#forget();
    this.#do(async (member) => {
      const { kind } = await proposeAndWait(member, RequestKind.leaseRevoke, body);
      if (kind === "refused") return () => undefined;
      const [ttl, left] = await Promise.all([member.leases.keepAlive(id), member.leases.timeToLive(id, false)]);
      return () => this.clients.time.checkRevoked(id, ttl > 0 || left.grantedTtlSeconds > 0);
    });
  }

  #forget(): void {
    this.lease = noLease;
    this.#nextRenewalUs = 0;
    this.#lock.forget();
  }

  /** Writes or deletes a key that other clients use too, and may attach it to this client's lease. */
  #change(): void {
    const key = utf8Encode(this.random.pick(keys));
    const lease = this.random.chance(600) ? this.lease : noLease;
    const ignoreLease = lease === noLease && this.random.chance(300);
    const put = { ...newPutRequest(), key, value: utf8Encode(this.name), lease, ignoreLease };
    const isDeletion = this.random.chance(100);
    const kind = isDeletion ? RequestKind.deleteRange : RequestKind.put;
    const body = isDeletion ? encodeDeleteRangeRequest({ ...newDeleteRangeRequest(), key }) : encodePutRequest(put);
    this.#do(async (member) => {
      await proposeAndWait(member, kind, body);
      return () => undefined;
    });
  }
}
