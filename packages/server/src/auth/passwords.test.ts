import { EventEmitter } from "node:events";
import { SharedMemoryBudget } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { describe, expect, test, vi } from "vitest";
import { hashPassword, type PasswordJob, runJob } from "./bcrypt.ts";
import { Passwords, servePasswords, startPasswordThread } from "./passwords.ts";

// One mock whose content changes. Calls of `doMock` and `doUnmock` take effect later, and can overtake each other.
const workerThreads = vi.hoisted(() => ({}));
vi.mock("node:worker_threads", () => workerThreads);

const { signal } = new AbortController();

function setUp(memoryBytes = 1e9): {
  passwords: Passwords;
  clock: VirtualClock;
  jobs: string[];
  threads: { open: number };
} {
  const clock = new VirtualClock();
  const jobs = [] as string[];
  const threads = { open: 0 };
  const run = async (job: PasswordJob): Promise<string | boolean> => {
    jobs.push(job.password);
    return runJob(job);
  };
  const passwords = new Passwords(clock, new SharedMemoryBudget(memoryBytes), 4, 2, async () => {
    threads.open += 1;
    return { run, close: () => void (threads.open -= 1) };
  });
  return { passwords, clock, jobs, threads };
}

test("equal logins at the same time share one comparison, and idle threads end", async () => {
  const { passwords, clock, jobs, threads } = setUp();
  const hash = await passwords.hash("right", signal);
  expect(hash).toMatch(/^\$2a\$04\$.{53}$/);
  for (let round = 0; round < 2; round++) {
    jobs.length = 0;
    expect(
      await Promise.all(["right", "right", "wrong"].map((typed) => passwords.matches(typed, hash, signal))),
    ).toEqual([true, true, false]);
    expect([jobs.sort(), threads.open]).toEqual([["right", "wrong"], 2]);
    await clock.advance(10_000);
    expect(threads.open).toBe(0);
  }
});

describe("a right password is remembered", () => {
  const hash = hashPassword("right", 4);

  test("a repeated login needs no comparison for five minutes, however often it comes", async () => {
    const { passwords, clock, jobs } = setUp();
    for (let minute = 0; minute < 5; minute++) {
      expect([await passwords.matches("right", hash, signal), jobs.length]).toEqual([true, 1]);
      await clock.advance(60_000);
    }
    expect([await passwords.matches("right", hash, signal), jobs.length]).toEqual([true, 2]);
  });

  test("a wrong password is compared each time", async () => {
    const { passwords, jobs } = setUp();
    for (let round = 0; round < 2; round++) expect(await passwords.matches("wrong", hash, signal)).toBe(false);
    expect(jobs).toEqual(["wrong", "wrong"]);
  });

  test("a remembered password does not fit after a change, nor for a new user of the same name", async () => {
    const { passwords } = setUp();
    await passwords.matches("right", hash, signal);
    expect(await passwords.matches("right", hashPassword("changed", 4), signal)).toBe(false);
  });

  test("a wrong password for one user leaves that of another one remembered", async () => {
    const { passwords, jobs } = setUp();
    await passwords.matches("right", hash, signal);
    await passwords.matches("wrong", hashPassword("right", 4), signal);
    await passwords.matches("right", hash, signal);
    expect(jobs).toEqual(["right", "wrong"]);
  });

  test.each([
    ["is wrong", "wrong", signal],
    ["is empty", "", signal],
    ["is cancelled", "wrong", AbortSignal.abort()],
    ["finds no memory", "w".repeat(20_000), signal],
  ])("a guess that %s drops the remembered password before it is answered", async (_, guess, ofGuess) => {
    const { passwords, jobs } = setUp(10_000);
    await passwords.matches("right", hash, signal);
    const guessed = passwords.matches(guess, hash, ofGuess).catch(() => false);
    expect(await Promise.all([guessed, passwords.matches("right", hash, signal)])).toEqual([false, true]);
    expect(jobs.filter((job) => job === "right")).toHaveLength(2);
  });

  test("a right guess after a wrong one does not share the running comparison of the user's own login", async () => {
    const { passwords, jobs } = setUp();
    await Promise.all(["right", "wrong", "right"].map((typed) => passwords.matches(typed, hash, signal)));
    expect(jobs.sort()).toEqual(["right", "right", "wrong"]);
  });

  test("a login is not remembered if another password was tried during its comparison", async () => {
    const { passwords, jobs } = setUp();
    const login = passwords.matches("right", hash, signal);
    await passwords.matches("wrong", hash, AbortSignal.abort()).catch(() => false);
    expect([await login, await passwords.matches("right", hash, signal), jobs]).toEqual([
      true,
      true,
      ["right", "right"],
    ]);
  });
});

test("as many passwords wait as fit into the memory, and those of callers that gave up are skipped", async () => {
  const { passwords, jobs } = setUp(1000 * 4100);
  const gone = new AbortController();
  const waiting = Array.from({ length: 1002 }, (_, at) =>
    passwords.matches(String(at), "", gone.signal).catch(() => "skipped"),
  );
  const refused = passwords.matches("last", "", signal);
  gone.abort();
  await expect(refused).rejects.toThrow("too many requests");
  expect((await Promise.all(waiting)).filter((result) => result === "skipped")).toHaveLength(1000);
  expect(jobs).toEqual(["0", "1"]);
});

test("a password above 72 bytes is refused, because bcrypt would ignore the rest", async () => {
  await expect(setUp().passwords.hash("ä".repeat(37), signal)).rejects.toThrow("exceeds 72 bytes");
});

test("a password can have 72 bytes, and a malformed hash matches no password", async () => {
  const { passwords } = setUp();
  const longest = "ä".repeat(36);
  const hash = await passwords.hash(longest, signal);
  const hashes = [hash, "", `$9${hash.slice(2)}`];
  expect(await Promise.all(hashes.map((one) => passwords.matches(longest, one, signal)))).toEqual([true, false, false]);
  expect(runJob({ password: longest, hash: `$9${hash.slice(2)}` })).toBe(false);
});

test("a shared comparison runs if one of its callers still waits", async () => {
  const { passwords, jobs } = setUp();
  const gone = new AbortController();
  const busy = ["a", "b"].map((typed) => passwords.matches(typed, "", signal));
  const shared = [gone.signal, signal].map((one) => passwords.matches("c", "", one));
  gone.abort();
  expect(await Promise.all([...busy, ...shared])).toEqual([false, false, false, false]);
  expect(jobs).toEqual(["a", "b", "c"]);
});

test("a thread is used again, ends 10 s after its last job, and ends at once when the server closes", async () => {
  const { passwords, clock, threads } = setUp();
  const openAfter = async (ms: number): Promise<number> => {
    await passwords.matches("a", "", signal);
    await clock.advance(ms);
    return threads.open;
  };
  expect([await openAfter(9000), await openAfter(9999), await openAfter(10_000), await openAfter(9000)]).toEqual([
    1, 1, 0, 1,
  ]);
  passwords.close();
  expect([threads.open, await openAfter(9000)]).toEqual([0, 1]);
});

test.each([undefined, "the program"])(
  "a thread for passwords answers jobs, and keeps no process alive (source: %s)",
  async (source) => {
    const port = new EventEmitter();
    const calls: unknown[] = [];
    const thread = { workerData: undefined as unknown, worker: new EventEmitter() };
    class Worker extends EventEmitter {
      constructor(main: string | URL, options: { workerData: string; eval: boolean }) {
        super();
        Object.assign(thread, { workerData: options.workerData, worker: this });
        calls.push([String(main).replace(/.*[\\/]/, ""), options.eval]);
      }
      postMessage = (job: PasswordJob) => queueMicrotask(() => port.emit("message", job));
      unref = () => calls.push("unref");
      terminate = async () => calls.push("terminate");
    }
    const parentPort = Object.assign(port, { postMessage: (result: unknown) => thread.worker.emit("message", result) });
    const enterThread = (): void => {
      Object.assign(workerThreads, { Worker, parentPort, workerData: thread.workerData });
      vi.resetModules();
    };
    enterThread();
    const started = await startPasswordThread(source);
    expect(port.listenerCount("message")).toBe(0);
    enterThread();
    await servePasswords();
    expect(port.listenerCount("message")).toBe(1);
    expect(await started.run({ password: "p", cost: 4 })).toMatch(/^\$2a\$04\$/);
    started.close();
    expect(calls).toEqual([[source ?? "password-thread.ts", source !== undefined], "unref", "terminate"]);
  },
);

test("a connection that floods the checks of passwords is refused first, and another one's check overtakes it", async () => {
  const checked: string[] = [];
  const thread = { run: async ({ password }) => checked.push(password) > 0, close: () => undefined };
  const passwords = new Passwords(new VirtualClock(), new SharedMemoryBudget(500 * 4100), 4, 1, async () => thread);
  const greedy = { address: "greedy" };
  const flood = Promise.allSettled(
    Array.from({ length: 600 }, (_, at) => passwords.matches(String(at), "", signal, greedy)),
  );
  expect(await passwords.matches("quiet", "", signal, { address: "quiet" })).toBe(true);
  expect([checked.indexOf("quiet"), (await flood).at(-1)?.status]).toEqual([2, "rejected"]);
});
