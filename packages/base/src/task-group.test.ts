import { expect, test } from "vitest";
import { TaskGroup } from "./task-group.ts";
import { VirtualClock } from "./testing/virtual-clock.ts";

function newGroup() {
  const clock = new VirtualClock();
  const failures = [];
  return { clock, failures, tasks: new TaskGroup(clock, (error) => failures.push(error)) };
}

test("a stopped task group fires no timer, ends no sleep and starts no job", async () => {
  const { clock, tasks } = newGroup();
  const events = [];
  tasks.every(10, () => events.push(`tick at ${clock.nowMs()}`));
  tasks.after(5, () => events.push("cancelled")).cancel();
  tasks.after(30, () => events.push("late"));
  tasks.spawn(tasks.sleep(15).then(() => events.push("slept")));
  tasks.spawn(tasks.sleep(30).then(() => events.push("overslept")));
  await clock.advance(25);
  tasks.stop();
  tasks.after(1, () => events.push("after the stop"));
  tasks.job().run(async () => void events.push("job"));
  await clock.advance(100);
  expect(events).toEqual(["tick at 10", "slept", "tick at 20"]);
});

test("a task group resolves `until` at the first poll at which its condition holds", async () => {
  const { clock, tasks } = newGroup();
  let doneMs;
  tasks.spawn(tasks.until(() => clock.nowMs() >= 25, 10).then(() => (doneMs = clock.nowMs())));
  await clock.advance(100);
  expect(doneMs).toBe(30);
});

test("a task group repeats work with a pause after each run, also after a failed one", async () => {
  const { clock, failures, tasks } = newGroup();
  const starts = [];
  tasks.repeat(10, async () => {
    starts.push(clock.nowMs());
    await tasks.sleep(15);
    if (starts.length === 1) throw new Error("first");
  });
  await clock.advance(65);
  expect([starts, failures.length]).toEqual([[10, 35, 60], 1]);
});

test("a job has one run at a time for each key, and pauses as long as its last run has asked for", async () => {
  const { clock, tasks } = newGroup();
  const job = tasks.job();
  const starts = { a: [], b: [] };
  const work = (key, pauseMs) => async () => {
    starts[key].push(clock.nowMs());
    await tasks.sleep(15);
    return pauseMs;
  };
  tasks.every(10, () => {
    job.run(work("a", undefined), "a");
    job.run(work("b", 20), "b");
  });
  await clock.advance(75);
  expect(starts).toEqual({ a: [10, 30, 50, 70], b: [10, 50] });
});

test("waking a job ends its pauses, but starts no second run next to a running one", async () => {
  const { clock, tasks } = newGroup();
  const job = tasks.job();
  const due = () => ["pausing", "running"].filter((key) => job.isDue(key));
  job.run(async () => 100, "pausing");
  job.run(() => tasks.sleep(20).then(() => 100), "running");
  await clock.advance(10);
  expect(due()).toEqual([]);
  job.wake();
  expect(due()).toEqual(["pausing"]);
  await clock.advance(20);
  expect(due()).toEqual(["pausing"]);
  tasks.stop();
  expect(due()).toEqual([]);
});

test("a task group reports the failure of a task and of a job, and does not run that job again", async () => {
  const { clock, failures, tasks } = newGroup();
  const job = tasks.job();
  tasks.spawn(Promise.reject(new Error("task")));
  tasks.every(10, () => job.run(() => Promise.reject(new Error("job"))));
  await clock.advance(50);
  expect(failures.map(({ message }) => message)).toEqual(["task", "job"]);
});
