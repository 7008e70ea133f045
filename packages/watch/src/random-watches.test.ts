/** Compares watchers with the history of the store, under random operations. */
import { SeededRandom, utf8Encode } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { seeds } from "../../../tests/support/scale.ts";
import { type HubWatcher, type WatchSpec } from "./index.ts";
import { createWatcher, type Op, type ReceivedEvent, TestClient, WatchWorld } from "./testing/watch-world.ts";

const bytes = utf8Encode;

/** Returns the events that a watcher should have received so far. */
function expected(world: WatchWorld, spec: WatchSpec, from: number): ReceivedEvent[] {
  const key = new TextDecoder().decode(spec.key);
  const end = spec.rangeEnd === undefined ? undefined : new TextDecoder().decode(spec.rangeEnd);
  return world.history.filter((event) => {
    if (event.revision < from || (event.isDeletion ? spec.skipDeletions : spec.skipPuts) === true) return false;
    return end === undefined ? event.key === key : event.key >= key && (end === "" || event.key < end);
  });
}

describe("random transactions, compactions, snapshots, slow clients and cancellations", () => {
  test.each(seeds(4, 20))(
    "watchers get each event once, in order and in whole revisions, after random operations with seed %i",
    (seed) => {
      const random = new SeededRandom(seed);
      // With so little memory for events, most transactions postpone some watchers.
      const world = new WatchWorld(seed, seed % 2 === 0 ? 6000 : undefined);
      const clients = Array.from({ length: 4 }, () => new TestClient(world.hub));
      const watched: { client: TestClient; watcher: HubWatcher; spec: WatchSpec; from: number }[] = [];
      for (const asking of clients) {
        asking.progress = (revision) => {
          for (const { watcher, spec, from } of watched.filter(({ client }) => client === asking)) {
            const due = expected(world, spec, from).filter((event) => event.revision <= revision);
            expect(asking.events.get(watcher.id) ?? []).toHaveLength(due.length);
          }
        };
      }
      const key = (): string => `k${random.below(30)}`;
      const op = (): Op => {
        const kind = random.below(10);
        if (kind < 7) return { put: key() };
        return kind < 9 ? { delete: key() } : { delete: "k1", end: "k3" };
      };
      const transaction = (): Op[] => {
        // Each key is put at most once.
        const ops = new Map<string, Op>();
        const length = random.below(12) === 0 ? 400 : 1 + random.below(4);
        for (let i = 0; i < length; i++) {
          const made = length === 400 ? { put: `k${i}` } : op();
          if ("put" in made) ops.set(made.put, made);
          else if (ops.size === 0) return [made];
        }
        return [...ops.values()];
      };
      const add = (): void => {
        const client = clients[random.below(clients.length)] as TestClient;
        const from = key();
        const range = [{}, { rangeEnd: bytes("") }, { rangeEnd: bytes(`${from}~`) }][random.below(3)];
        const start = random.below(3) === 0 ? 0 : 1 + random.below(world.store.revision + 3);
        const spec: WatchSpec = {
          key: bytes(from),
          ...range,
          startRevision: start,
          skipPuts: random.below(8) === 0,
          skipDeletions: random.below(8) === 0,
          withPrevious: random.below(2) === 0,
        };
        const revision = world.store.revision;
        const copies = random.below(10) === 0 ? 150 : 1;
        for (let i = 0; i < copies; i++) {
          const watcher = createWatcher(world, client, spec);
          watched.push({ client, watcher, spec, from: start === 0 ? revision + 1 : start });
        }
      };
      const steps: (() => void)[] = [
        () => world.apply(...transaction()),
        () => world.apply(...transaction()),
        () => world.apply(...transaction()),
        () => void world.clock.runTurn(),
        () => void world.clock.runTurn(),
        () => void clients[random.below(clients.length)].asksProgress(world),
        add,
        () => {
          const client = clients[random.below(clients.length)] as TestClient;
          if (client.reads) client.reads = false;
          else client.read();
        },
        () => {
          if (random.below(10) === 0) world.compact(1 + random.below(world.store.revision));
        },
        () => {
          if (random.below(20) > 0) return;
          const missed = Array.from({ length: random.below(6) }, transaction);
          const compactRevision = random.below(2) === 0 ? 1 + random.below(world.store.revision) : undefined;
          world.installSnapshot(missed, compactRevision);
        },
        () => {
          const [gone] = random.below(4) === 0 ? watched.splice(random.below(watched.length + 1), 1) : [];
          gone?.client.channel.cancel(gone.watcher.id);
        },
      ];
      for (let i = 0; i < 400; i++) steps[random.below(steps.length)]?.();
      for (const client of clients) client.read();
      world.settle();
      world.hub.verify();
      expect(world.failures).toEqual([]);
      for (const { client, watcher, spec, from } of watched) {
        const events = client.events.get(watcher.id) ?? [];
        const all = expected(world, spec, from);
        const compactRevision = client.compactedAt.get(watcher.id);
        const due = compactRevision === undefined ? all : all.slice(0, events.length);
        // In most cases they are equal, and comparing text is faster.
        if (JSON.stringify(events) !== JSON.stringify(due)) expect(events).toEqual(due);
        if (compactRevision !== undefined) expect(events.at(-1)?.revision ?? 0).toBeLessThan(compactRevision);
        let last = 0;
        for (const { batch, revision } of client.batches.get(watcher.id) ?? []) {
          if (batch.firstRevision <= last || batch.event.revision > revision)
            expect.unreachable("a revision was split");
          last = revision;
        }
      }
    },
  );
});
