import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { SocketReadQueue, type SocketReceiver } from "./socket-read-queue.ts";

/**
 * Returns a queue for connections whose chunks take 1 ms each to process.
 * `early` counts the calls of `turnNow`.
 */
function slowQueue({ turnsNow = false } = {}) {
  const early = { count: 0 };
  const turnNow = (): void => {
    early.count += 1;
    clock.runTurn();
  };
  const clock = Object.assign(new VirtualClock(), turnsNow ? { turnNow } : {});
  const read: string[] = [];
  const paused = new Set<string>();
  const connections = new Map<string, SocketReceiver>();
  const connection = (name: string): SocketReceiver => {
    const known = connections.get(name);
    if (known !== undefined) return known;
    const made: SocketReceiver = {
      receive: (chunk) => {
        read.push(chunk === undefined ? `${name} ends` : `${name} ${chunk.toString()}`);
        clock.spend(1);
      },
      pauseReading: () => paused.add(name),
      resumeReading: () => paused.delete(name),
    };
    connections.set(name, made);
    return made;
  };
  const queue = new SocketReadQueue(clock);
  const take = (name: string, text?: string): void =>
    queue.push(connection(name), text === undefined ? undefined : Buffer.from(text));
  const event = (): void => {
    clock.spend(1);
    queue.onSocketEvent();
  };
  return { take, event, clock, early, read, paused };
}

test("received data is processed immediately while the time budget lasts, and no connection is paused", () => {
  const { take, clock, read, paused } = slowQueue();
  take("a", "1");
  take("b", "1");
  take("a", "2");
  expect(read).toEqual(["a 1", "b 1", "a 2"]);
  expect(paused.size).toBe(0);
  clock.runTurn();
  expect(clock.waitingTurns).toBe(0);
});

test("data of many connections is processed over several turns, in order, and each connection is paused until its turn", () => {
  const { take, clock, read, paused } = slowQueue();
  const names = Array.from({ length: 30 }, (_, i) => `c${i}`);
  for (const name of names) take(name, "1");
  const atOnce = read.length;
  expect(atOnce).toBeLessThan(10);
  expect(paused.size).toBe(30 - atOnce);
  let count = 0;
  for (; clock.waitingTurns > 0; count++) clock.runTurn();
  expect(count).toBeGreaterThan(3);
  expect(read).toEqual(names.map((name) => `${name} 1`));
  expect(paused.size).toBe(0);
});

test("data that arrives while other data waits is processed after it, and the end of a connection after its last data", () => {
  const { take, clock, read } = slowQueue();
  for (let i = 0; i < 12; i++) take(`c${i}`, "1");
  clock.runTurn();
  take("late", "1");
  take("c11");
  expect(read).not.toContain("late 1");
  clock.runTurns();
  expect(read.slice(-3)).toEqual(["c11 1", "late 1", "c11 ends"]);
});

test("with a clock that supports turnNow, waiting data is processed between socket events, in order", () => {
  const { take, clock, early, read, paused } = slowQueue({ turnsNow: true });
  const names = Array.from({ length: 40 }, (_, i) => `c${i}`);
  for (const name of names) take(name, "1");
  expect(early.count).toBeGreaterThan(3);
  clock.runTurns();
  expect(read).toEqual(names.map((name) => `${name} 1`));
  expect(paused.size).toBe(0);
});

test("socket events without data let turns run between them, too", () => {
  const { event, clock, early } = slowQueue({ turnsNow: true });
  event();
  expect(clock.waitingTurns).toBe(1);
  for (let i = 0; i < 20; i++) event();
  expect(early.count).toBeGreaterThan(3);
  expect(clock.waitingTurns).toBe(1);
});

test("a connection can put back the rest of its data when the turn has taken too long, and it stays in order", () => {
  const clock = new VirtualClock();
  const queue = new SocketReadQueue(clock);
  const read: string[] = [];
  let paused = false;
  const receiver: SocketReceiver = {
    receive: (chunk) => {
      const text = chunk?.toString() ?? "end";
      const letters = chunk === undefined ? [text] : text.split("");
      for (const [i, letter] of letters.entries()) {
        read.push(letter);
        clock.spend(2);
        if (!queue.isOverdue || i === letters.length - 1) continue;
        queue.putBack(receiver, Buffer.from(text.slice(i + 1)));
        return;
      }
    },
    pauseReading: () => (paused = true),
    resumeReading: () => (paused = false),
  };
  queue.push(receiver, Buffer.from("abcdefghij"));
  expect([read.join(""), paused]).toEqual(["ab", true]);
  queue.push(receiver, Buffer.from("kl"));
  queue.push(receiver, undefined);
  const perTurn = [];
  while (clock.waitingTurns > 0) {
    const before = read.length;
    clock.runTurn();
    perTurn.push(read.length - before);
  }
  expect(read.join("")).toBe("abcdefghijklend");
  expect(Math.max(...perTurn)).toBeLessThanOrEqual(3);
  expect(paused).toBe(false);
});

test("a client with very many requests does not delay those of others, even if other work uses up each turn", () => {
  const clock = Object.assign(new VirtualClock(), { turnStartedMs: -1000 });
  const queue = new SocketReadQueue(clock);
  const read: string[] = [];
  const connect = (name: string): SocketReceiver => {
    const receiver: SocketReceiver = {
      receive: (chunk = Buffer.alloc(0)) => {
        for (let done = 1; done <= chunk.length; done++) {
          read.push(name);
          clock.spend(0.1);
          if (!queue.isOverdue || done === chunk.length) continue;
          queue.putBack(receiver, chunk.subarray(done));
          return;
        }
      },
      pauseReading: () => undefined,
      resumeReading: () => undefined,
    };
    return receiver;
  };
  queue.push(connect("busy"), Buffer.alloc(1000));
  queue.push(connect("other"), Buffer.alloc(1));
  const first = read.length;
  for (let i = 0; i < 3; i++) clock.runTurn();
  expect(read).toContain("other");
  // Each turn has time for several requests.
  expect(read.length).toBeGreaterThan(first + 15);
});
