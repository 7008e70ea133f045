/**
 * Random watches, writes and compactions. Each watch must get the same events as from real etcd.
 *
 * DIFF_OURS=etcd-3.6 tests real etcd instead of Quorate.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { Scope, seeds } from "../../support/index.ts";
import { Dice } from "./generate.ts";
import type { Tree } from "./schema.ts";
import { type WatchAnswer, WatchStream } from "./watch-stream.ts";
import { realVersions, type TestServer, Versions } from "./versions.ts";

const scope = new Scope();
afterAll(() => scope.close());

const steps = 150;

const keys = ["a", "aa", "b", "ba", "c", "d", "\0", "\xff"];
const ends = ["", "", "", "\0", "b", "c", "e", "a\0", "\xff\xff"];

/** A step of a script. Its revisions are relative to the current revision. */
type Step =
  | { readonly kind: "watch"; readonly stream: number; readonly request: Tree; readonly start: number | undefined }
  | { readonly kind: "cancel"; readonly stream: number; readonly watchId: number }
  | { readonly kind: "write"; readonly method: string; readonly body: Tree }
  | { readonly kind: "compact"; readonly back: number };

const range = (dice: Dice): Tree => {
  const rangeEnd = dice.pick(ends);
  return rangeEnd === "" ? { key: dice.pick(keys) } : { key: dice.pick(keys), rangeEnd };
};

function watchStep(dice: Dice): Step {
  const filters = dice.chance(15) ? [dice.below(2)] : [];
  const request = { ...range(dice), prevKv: dice.chance(50) ? 1 : 0, fragment: dice.chance(20) ? 1 : 0, filters };
  return { kind: "watch", stream: dice.below(2), request, start: dice.chance(50) ? 3 - dice.below(30) : undefined };
}

/** A transaction that puts different keys. */
function txnStep(dice: Dice): Step {
  const puts = keys.filter(() => dice.chance(40)).map((key) => ({ requestPut: { key, value: `t${dice.below(99)}` } }));
  return { kind: "write", method: "Txn", body: { success: puts } };
}

function makeSteps(seed: number): Step[] {
  const dice = new Dice(seed);
  return Array.from({ length: steps }, (): Step => {
    const draw = dice.below(100);
    if (draw < 20) return watchStep(dice);
    if (draw < 25) return { kind: "cancel", stream: dice.below(2), watchId: dice.below(12) };
    if (draw < 28) return { kind: "compact", back: dice.below(12) };
    if (draw < 40) return { kind: "write", method: "DeleteRange", body: range(dice) };
    if (draw < 52) return txnStep(dice);
    return { kind: "write", method: "Put", body: { key: dice.pick(keys), value: `v${dice.below(99)}` } };
  });
}

/** A watch stream. Like etcd's Go client, it cancels each watch that a compaction has canceled. */
class WatchingClient {
  readonly #stream: WatchStream;
  readonly #results = new Map<number, unknown[]>();
  readonly #live = new Set<number>();

  constructor(server: TestServer) {
    this.#stream = server.open();
  }

  #take(answer: WatchAnswer): void {
    const { watchId, created, canceled, compactRevision, cancelReason, events } = answer;
    const results = this.#results.get(watchId) ?? [];
    this.#results.set(watchId, results);
    if (created || canceled) results.push({ created, canceled, compactRevision, cancelReason });
    if (created && !canceled) this.#live.add(watchId);
    if (compactRevision > 0) this.#stream.cancelWatch(watchId);
    else if (canceled) this.#live.delete(watchId);
    // Do not compare how events are split into responses: this depends on time.
    results.push(...events);
  }

  async watch(request: Tree): Promise<void> {
    this.#stream.create(request);
    for (const answer of await this.#stream.takeUntil(({ created }) => created)) this.#take(answer);
  }

  /** Cancels the watch with this ID, if it exists. */
  async cancel(watchId: number): Promise<void> {
    if (!this.#live.has(watchId)) return;
    this.#stream.cancelWatch(watchId);
    for (const answer of await this.#stream.takeUntil((one) => one.canceled && one.watchId === watchId)) {
      this.#take(answer);
    }
  }

  /** Waits until each watch has all events up to `revision`. */
  async catchUp(revision: number): Promise<void> {
    while (this.#live.size > 0) {
      this.#stream.requestProgress();
      const answer = await this.#stream.nextWithin(20);
      if (answer === undefined) continue;
      this.#take(answer);
      if (answer.watchId === -1 && !answer.created && (answer.header?.revision ?? 0) >= revision) break;
    }
    this.#results.delete(-1);
  }

  get results(): Record<string, unknown[]> {
    return Object.fromEntries(this.#results);
  }
}

async function runSteps(server: TestServer, script: readonly Step[]): Promise<unknown> {
  const followers = [new WatchingClient(server), new WatchingClient(server)];
  const follower = (i: number): WatchingClient => followers[i] as WatchingClient;
  let now = await server.revision();
  const begun = now;
  /** Writes until no watch waits for a future revision. Then waits until all watches are up to date. */
  const catchUp = async (): Promise<void> => {
    for (let i = 0; i < 3; i++) now = await server.put("a", "level");
    for (const one of followers) await one.catchUp(now);
  };
  for (const step of script) {
    if (step.kind === "watch") {
      const start = step.start === undefined ? {} : { startRevision: Math.max(begun, now + step.start) };
      await follower(step.stream).watch({ ...step.request, ...start });
    } else if (step.kind === "cancel") {
      await catchUp();
      await follower(step.stream).cancel(step.watchId);
    } else if (step.kind === "write") {
      now = await server.write(step.method, step.body);
    } else {
      await catchUp();
      const answer = await server.call("Compact", { revision: Math.max(1, now - step.back), physical: true });
      expect([0, 11]).toContain(answer.code);
    }
  }
  await catchUp();
  return followers.map(({ results }) => results);
}

describe.skipIf(realVersions.length === 0)("random watches", () => {
  let versions: Versions;
  beforeAll(async () => {
    versions = await Versions.start(scope);
  });
  beforeEach(() => versions.alignRevisions());

  test.each(seeds(2, 20))("random watches get the same events as from etcd, with seed %i", async (seed) => {
    const script = makeSteps(seed);
    const results = await versions.agreed((server) => runSteps(server, script));
    expect(JSON.stringify(results).length).toBeGreaterThan(10_000);
  });
});
