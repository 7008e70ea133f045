import { largestLimits, type LogFields, newScheduler, utf8Encode } from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import { encodeKeyValue, noLease, revisionKey } from "@quorate/mvcc";
import { expect, test } from "vitest";
import { openState, restore } from "@quorate/datadir/testing";
import type { MemberOptions, MemberPorts } from "./options.ts";

const options = {
  memory: { ...largestLimits, pageCache: 1024 * 1024 },
  backendBatchMs: 100,
  backendBatchLimit: 10_000,
  quotaBytes: 0,
  learnersMax: 1,
  heartbeatMs: 100,
  electionMs: 1000,
} as unknown as MemberOptions;

/** Opens the database on a machine where each turn takes `turnMs`. Returns the progress that was logged. */
async function start(disk: MemoryDisk, turnMs: number): Promise<Map<string, unknown[]>> {
  const clock: VirtualClock = new VirtualClock({
    // On a slow machine, each step uses up its time.
    readingMs: () => (turnMs > 0 ? 10 : 0),
    scheduleTurn: (run) => clock.startTimer(turnMs, run),
  });
  const logged = new Map<string, unknown[]>();
  const logger = {
    log: (_level: string, message: string, fields: LogFields = {}) => {
      if (message.startsWith("still")) logged.set(message, [...(logged.get(message) ?? []), fields["progress"]]);
    },
  };
  const ports = { clock, scheduler: newScheduler(clock), logger, disk } as unknown as MemberPorts;
  let done = false;
  const opening = openState(options, ports, "/db", () => ({})).then(async (state) => {
    await restore(state, ports);
    done = true;
    return state;
  });
  await clock.until(() => done);
  const { backend } = await opening;
  await backend.close();
  return logged;
}

test("a slow start logs the progress of opening the database, and a fast start does not", async () => {
  const disk = new MemoryDisk();
  expect(await start(disk, 0)).toEqual(new Map());
  const clock = new VirtualClock();
  const logger = { log: () => undefined };
  const ports = { clock, scheduler: newScheduler(clock), logger, disk } as unknown as MemberPorts;
  const { backend } = await openState(options, ports, "/db", () => ({}));
  const value = new Uint8Array(1000);
  for (let i = 1; i <= 9000; i++) {
    const row = encodeKeyValue(utf8Encode(`key ${i}`), i, i, 1, value, noLease);
    backend.batch.put(utf8Encode("key"), revisionKey(i, 0, false), row);
  }
  await backend.close();
  expect(await start(disk, 0)).toEqual(new Map());
  const logged = await start(disk, 250);
  expect([...logged.keys()]).toEqual(["still opening the database"]);
  expect(logged.get("still opening the database")?.join(" ")).toBe("7% 17% 27% 37% 47% 57% 67% 76% 86% 96%");
});
