import type { Member } from "@quorate/member";
import { RandomStream } from "../time/random-stream.ts";
import { EventKind } from "../time/scheduler.ts";
import type { MaintenanceKind } from "../plan.ts";
import { Violation } from "../invariants/violation.ts";
import type { World } from "../world.ts";

/** Maintenance of single members: defragments databases, and compares hashes between members. */
export class MaintenanceOperator {
  running = true;
  readonly #world: World;
  readonly #random: RandomStream;
  /** Members that are defragmenting their database. */
  readonly #busy: Set<Member> = new Set();
  /** Hashes by revision and compact revision, with the first member that had each. */
  readonly #hashes: Map<string, { readonly hash: number; readonly name: string }> = new Map();

  constructor(world: World) {
    this.#world = world;
    this.#random = new RandomStream(world.plan.seed, "upkeep");
  }

  start(): void {
    if (this.#world.plan.maintenance.length > 0) this.#later();
  }

  #later(): void {
    const { plan, scheduler } = this.#world;
    const gapUs = this.#random.below(2 * plan.operatorGapUs + 1);
    scheduler.after(gapUs, EventKind.operator, undefined, () => {
      if (!this.running) return;
      const member = this.#random.pickAny(this.#world.runningMembers());
      const kind = this.#random.pick(plan.maintenance);
      if (member !== undefined) this.#act(kind, member);
      this.#later();
    });
  }

  #act(kind: MaintenanceKind, member: Member): void {
    if (kind === "defragment") this.#defragment(member);
    else this.#hash(member);
  }

  #defragment(member: Member): void {
    if (this.#busy.has(member)) return;
    const { name } = member.options;
    this.#busy.add(member);
    this.#world.note(`the database of ${name} is defragmented`);
    member.storage.defragmentation.run().then(
      () => this.#onDefragmented(member, "done"),
      (error: unknown) => this.#onDefragmented(member, String(error)),
    );
  }

  #onDefragmented(member: Member, text: string): void {
    this.#busy.delete(member);
    this.#world.note(`the defragmentation of ${member.options.name}: ${text}`);
  }

  /** G3: members at the same revision and compact revision have the same hash. */
  #hash(member: Member): void {
    const { name } = member.options;
    const revision = Math.max(1, member.stateMachine.store.revision - this.#random.below(20));
    member.storage.hashKv(revision).then(
      ({ hash, compactRevision, hasNoKeys }) => {
        // As in etcd, a compaction can change the hash of a revision without keys. See `KvHash`.
        if (hasNoKeys) return;
        const key = `${revision} ${compactRevision}`;
        const known = this.#hashes.get(key);
        if (known === undefined) this.#hashes.set(key, { hash, name });
        else if (known.hash !== hash && this.#world.hasOneLog) {
          const texts = `${known.name} hashes it to ${known.hash}, and ${name} to ${hash}`;
          this.#world.fail(new Violation("G3", `revision ${revision}, compacted to ${compactRevision}: ${texts}`));
        }
      },
      () => undefined,
    );
  }
}
