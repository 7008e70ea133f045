import { spawnSync } from "node:child_process";
import fs, { closeSync, mkdtempSync, openSync, readFileSync, rmSync, statSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describeDisk } from "@quorate/base/conformance";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { runInOwnProcess } from "../../../tests/support/own-process.ts";
import { hasFlock, isLinux, isPosix } from "../../../tests/support/system.ts";
import { NodeClock, NodeDisk, NodeRandom, processFacts } from "./index.ts";

type WriteDone = (error: null, written: number) => void;

const newDirectory = (): string => mkdtempSync(join(tmpdir(), "quorate-disk-"));

describeDisk(
  "NodeDisk",
  () => {
    const directory = newDirectory();
    return { disk: new NodeDisk(), directory, remove: () => rmSync(directory, { recursive: true, force: true }) };
  },
  isPosix,
);

describe("the clock", () => {
  test("functions passed to nextTurn run in order, and those that they pass run one turn later", async () => {
    const clock = new NodeClock();
    const ran: string[] = [];
    clock.nextTurn(() => {
      ran.push("a");
      clock.nextTurn(() => ran.push("c"));
    });
    clock.nextTurn(() => ran.push("b"));
    expect(ran).toEqual([]);
    await new Promise((resolve) => setImmediate(resolve));
    expect(ran).toEqual(["a", "b"]);
    await new Promise((resolve) => setImmediate(resolve));
    expect(ran).toEqual(["a", "b", "c"]);
  });

  const loopCameBy = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  test("turnNow runs the next turn at once, but not inside another turn", async () => {
    const clock = new NodeClock();
    const turns: number[] = [];
    clock.onTurn = (ms) => turns.push(ms);
    const ran: string[] = [];
    clock.nextTurn(() => {
      ran.push("a");
      clock.nextTurn(() => ran.push("c"));
      clock.turnNow();
      ran.push("b");
    });
    clock.turnNow();
    expect(ran).toEqual(["a", "b"]);
    await loopCameBy();
    expect(ran).toEqual(["a", "b", "c"]);
    clock.turnNow();
    expect(turns).toHaveLength(2);
  });

  test("each round of Node's event loop runs one turn, also after several calls of turnNow", async () => {
    const clock = new NodeClock();
    for (let i = 0; i < 3; i++) {
      clock.nextTurn(() => undefined);
      clock.turnNow();
    }
    let count = 0;
    const again = (): void => {
      count += 1;
      if (count < 9) clock.nextTurn(again);
    };
    clock.nextTurn(again);
    await loopCameBy();
    expect(count).toBe(1);
    await loopCameBy();
    expect(count).toBe(2);
  });

  test("turnNow first fires the timers that are due, in order and once", async () => {
    const clock = new NodeClock();
    const fired: string[] = [];
    // Otherwise a pause between the starts would change the order.
    const now = vi.spyOn(performance, "now").mockReturnValue(clock.nowMs());
    clock.startTimer(102, () => fired.push("two"));
    const third = clock.startTimer(103, () => fired.push("three"));
    clock.startTimer(101, () => {
      fired.push("one");
      third.cancel();
    });
    const late = clock.startTimer(60_000, () => fired.push("late"));
    clock.turnNow();
    now.mockRestore();
    expect(fired).toEqual([]);
    for (const endMs = clock.nowMs() + 104; clock.nowMs() < endMs;);
    clock.turnNow();
    expect(fired).toEqual(["one", "two"]);
    await new Promise<void>((resolve) => clock.startTimer(5, resolve));
    clock.turnNow();
    expect(fired).toEqual(["one", "two"]);
    late.cancel();
  });

  test("a timer for 1,000 hours fires after this time, not at once", () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    try {
      const clock = new NodeClock();
      const hourMs = 3_600_000;
      const fired: string[] = [];
      clock.startTimer(1000 * hourMs, () => fired.push("first"));
      const second = clock.startTimer(1000 * hourMs, () => fired.push("second"));
      vi.advanceTimersByTime(1000 * hourMs - 1);
      expect(fired).toEqual([]);
      second.cancel();
      vi.advanceTimersByTime(1000 * hourMs);
      expect(fired).toEqual(["first"]);
    } finally {
      vi.useRealTimers();
    }
  });

  test("the clock reports the duration of turns, from the first call of nextTurn, and of timers", async () => {
    const clock = new NodeClock();
    const turns: number[] = [];
    clock.onTurn = (ms) => turns.push(ms);
    const work = (ms: number): void => {
      for (const endMs = performance.now() + ms; performance.now() < endMs;);
    };
    let begunMs: number | undefined;
    const askedMs = clock.nowMs();
    clock.nextTurn(() => {
      begunMs = clock.turnStartedMs;
      work(5);
    });
    const requestedMs = clock.nowMs();
    work(10);
    await new Promise((resolve) => setImmediate(resolve));
    expect(turns).toHaveLength(1);
    expect(turns[0]).toBeGreaterThanOrEqual(15);
    expect(begunMs).toBeGreaterThanOrEqual(askedMs);
    expect(begunMs).toBeLessThanOrEqual(requestedMs);
    expect(clock.turnStartedMs).toBeUndefined();
    await new Promise<void>((resolve) => {
      clock.startTimer(1, () => {
        work(3);
        resolve();
      });
    });
    expect(turns).toHaveLength(2);
    expect(turns[1]).toBeGreaterThanOrEqual(3);
  });
});

describe("the disk", () => {
  let directory: string;
  let path: string;

  beforeEach(() => {
    directory = newDirectory();
    path = join(directory, "f");
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    rmSync(directory, { recursive: true, force: true });
  });

  test.runIf(isLinux).each([
    ["without writing them", [], 0],
    ["with zeros if Node cannot call fallocate", ["--no-experimental-ffi"], 20],
  ])("allocate reserves blocks %s, and keeps the content", (_, nodeOptions, writtenMegabytes) => {
    const program = `import { readFileSync } from "node:fs";
      import { NodeDisk } from "./node-disk.ts";
      const file = new NodeDisk().open(${JSON.stringify(path)}, "create");
      file.writeAt(Uint8Array.of(1, 2), 0);
      await file.allocate(20_000_000);
      console.log(Math.round(/wchar: (.*)/.exec(readFileSync("/proc/self/io", "utf8"))[1] / 1e6));`;
    expect(runInOwnProcess(program, import.meta.dirname, nodeOptions)).toBe(writtenMegabytes);
    expect(statSync(path).size).toBe(20_000_000);
    expect(statSync(path).blocks * 512).toBeGreaterThanOrEqual(20_000_000);
    expect([...readFileSync(path).subarray(0, 4)]).toEqual([1, 2, 0, 0]);
  });

  test("if the kernel writes only some of the bytes, writeAllAt writes the rest at the right position", async () => {
    const whole = Buffer.from("0123456789abcdefghij");
    const parts = [whole.subarray(0, 7), whole.subarray(7, 12), whole.subarray(12)];
    for (let taken = 0; taken <= whole.length; taken++) {
      vi.spyOn(fs, "writev").mockImplementation(((fd: number, _parts: unknown, at: number, done: WriteDone) => {
        fs.writeSync(fd, whole, 0, taken, at);
        done(null, taken);
      }) as typeof fs.writev);
      syncBuiltinESMExports();
      const file = new NodeDisk().open(path, "create");
      file.truncate(0);
      await file.writeAllAt(parts, 3);
      file.close();
      expect(readFileSync(path, "latin1")).toBe(`\0\0\0${whole.toString()}`);
    }
  });

  test.runIf(isLinux)("operations on directories close their file descriptors", async () => {
    const disk = new NodeDisk();
    const before = processFacts().openDescriptors;
    for (let i = 0; i < 10; i++) {
      await disk.syncDirectory(directory);
      const lock = await disk.lockDirectory(directory);
      expect(await disk.lockDirectory(directory)).toBeUndefined();
      lock?.release();
      expect(disk.list(directory)).toEqual([]);
    }
    // Files of earlier tests may still be closing.
    await expect.poll(() => processFacts().openDescriptors).toBeLessThanOrEqual(before ?? 0);
  });

  test.runIf(hasFlock)("the lock on a file needs no command, and lasts until the file is closed", async () => {
    const disk = new NodeDisk();
    const file = disk.open(path, "create");
    vi.stubEnv("PATH", directory);
    expect(await disk.lock(file)).toBeDefined();
    vi.unstubAllEnvs();
    const attempt = (): number | null => spawnSync("flock", ["--nonblock", path, "true"]).status;
    expect(attempt()).toBe(1);
    file.close();
    expect(attempt()).toBe(0);
  });

  test.runIf(hasFlock)("a file that another process has locked cannot be locked", async () => {
    const disk = new NodeDisk();
    const file = disk.open(path, "create");
    // The lock remains on this descriptor after the command has ended.
    const theirs = openSync(path, "r");
    expect(spawnSync("flock", ["--nonblock", "3"], { stdio: ["ignore", "ignore", "ignore", theirs] }).status).toBe(0);
    expect(await disk.lock(file)).toBeUndefined();
    file.close();
  });
});

describe("the clock", () => {
  test("nowMs never decreases, and wallMs is the current time", () => {
    const clock = new NodeClock();
    const first = clock.nowMs();
    expect(clock.nowMs()).toBeGreaterThanOrEqual(first);
    const beforeMs = Date.now();
    const wallMs = clock.wallMs();
    const afterMs = Date.now();
    expect(wallMs).toBeGreaterThanOrEqual(beforeMs);
    expect(wallMs).toBeLessThanOrEqual(afterMs);
  });

  test("a timer fires once, not before its time and not inside startTimer, and a cancelled timer never fires", () => {
    vi.useFakeTimers();
    try {
      const clock = new NodeClock();
      const fired: string[] = [];
      clock.startTimer(0, () => fired.push("zero"));
      clock.startTimer(10.5, () => fired.push("ten"));
      const cancelled = clock.startTimer(5, () => fired.push("cancelled"));
      cancelled.cancel();
      cancelled.cancel();
      expect(fired).toEqual([]);
      vi.advanceTimersByTime(10);
      expect(fired).toEqual(["zero"]);
      vi.advanceTimersByTime(100);
      expect(fired).toEqual(["zero", "ten"]);
    } finally {
      vi.useRealTimers();
    }
  });

  test("functions passed to nextTurn run after pending promises", async () => {
    const clock = new NodeClock();
    const order: string[] = [];
    const done = new Promise<void>((resolve) => {
      clock.nextTurn(() => {
        order.push("next turn");
        resolve();
      });
    });
    await Promise.resolve();
    order.push("this turn");
    await done;
    expect(order).toEqual(["this turn", "next turn"]);
  });
});

describe("random numbers", () => {
  test("random numbers are below their bound, and reach every value", () => {
    const random = new NodeRandom();
    const seen = new Set(Array.from({ length: 3000 }, () => random.below(7)));
    expect([...seen].sort((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6]);
    expect(random.below(1)).toBe(0);
    expect(() => random.below(0)).toThrow("bound is out of range");
  });

  test("all 64 bits of random numbers vary", () => {
    const random = new NodeRandom();
    let ones = 0n;
    let zeros = 0n;
    for (let i = 0; i < 200; i++) {
      const drawn = random.u64();
      ones |= drawn;
      zeros |= ~drawn;
    }
    expect(BigInt.asUintN(64, ones)).toBe(2n ** 64n - 1n);
    expect(BigInt.asUintN(64, zeros)).toBe(2n ** 64n - 1n);
  });
});

describe.runIf(isLinux)("process statistics", () => {
  test("processFacts counts the open file descriptors, and knows their limit", () => {
    const before = processFacts();
    const descriptor = openSync("/dev/null", "r");
    const after = processFacts();
    closeSync(descriptor);
    expect((after.openDescriptors ?? 0) - (before.openDescriptors ?? 0)).toBe(1);
    expect(after.descriptorsMax).toBeGreaterThan(after.openDescriptors ?? 0);
  });

  test("processFacts returns the size of the address space and the bytes sent and received", () => {
    const facts = processFacts();
    expect(facts.virtualBytes).toBeGreaterThan(process.memoryUsage.rss());
    expect(facts.virtualBytesMax).toBeGreaterThanOrEqual(facts.virtualBytes ?? 0);
    expect(facts.receivedBytes).toBeGreaterThanOrEqual(0);
    expect(facts.sentBytes).toBeGreaterThanOrEqual(0);
  });
});
