import { expect, test } from "vitest";
import { CheckQueue } from "./check-queue.ts";

const mib = 1024 * 1024;

test("the checks of large messages run one after the other, also after one has failed", async () => {
  const queue = new CheckQueue();
  const events: string[] = [];
  const check = (name: string) => async (): Promise<string> => {
    events.push(`${name} starts`);
    await Promise.resolve();
    events.push(`${name} ends`);
    return name;
  };
  const broken = (): Promise<string> => Promise.reject(new Error("the disk failed"));
  const results = await Promise.allSettled([queue.run(1, check("a")), queue.run(1, broken), queue.run(1, check("b"))]);
  expect(results).toMatchObject([{ value: "a" }, { reason: new Error("the disk failed") }, { value: "b" }]);
  expect(events).toEqual(["a starts", "a ends", "b starts", "b ends"]);
});

test("while 64 MiB of messages wait for their check, no other one is accepted", async () => {
  const queue = new CheckQueue();
  const checks = Array.from({ length: 10 }, () => queue.run(9 * mib, () => Promise.reject(new Error("malformed"))));
  expect(checks.map((check) => check === undefined)).toEqual([...Array(7).fill(false), true, true, true]);
  await Promise.allSettled(checks.filter((check) => check !== undefined));
  await expect(queue.run(100 * mib, () => Promise.resolve("accepted"))).resolves.toBe("accepted");
});
