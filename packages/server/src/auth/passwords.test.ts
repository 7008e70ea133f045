import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { type PasswordJob, runJob } from "./bcrypt.ts";
import { Passwords } from "./passwords.ts";

const { signal } = new AbortController();

function setUp(): { passwords: Passwords; clock: VirtualClock; jobs: string[]; threads: { open: number } } {
  const [clock, jobs, threads] = [new VirtualClock(), [] as string[], { open: 0 }];
  const run = async (job: PasswordJob): Promise<string | boolean> => {
    jobs.push(job.password);
    return runJob(job);
  };
  const passwords = new Passwords(clock, 4, 2, async () => {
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
      await Promise.all(["right", "wrong", "right"].map((typed) => passwords.matches(typed, hash, signal))),
    ).toEqual([true, false, true]);
    expect([jobs.sort(), threads.open]).toEqual([["right", "wrong"], 2]);
    await clock.advance(10_000);
    expect(threads.open).toBe(0);
  }
});

test("at most 500 passwords wait, and those of callers that gave up are skipped", async () => {
  const { passwords, jobs } = setUp();
  const gone = new AbortController();
  const waiting = Array.from({ length: 502 }, (_, at) =>
    passwords.matches(String(at), "", gone.signal).catch(() => "skipped"),
  );
  const refused = passwords.matches("last", "", signal);
  gone.abort();
  await expect(refused).rejects.toThrow("too many requests");
  expect((await Promise.all(waiting)).filter((result) => result === "skipped")).toHaveLength(500);
  expect(jobs).toEqual(["0", "1"]);
});

test("a password above 72 bytes is refused, because bcrypt would ignore the rest", async () => {
  await expect(setUp().passwords.hash("ä".repeat(37), signal)).rejects.toThrow("exceeds 72 bytes");
});
