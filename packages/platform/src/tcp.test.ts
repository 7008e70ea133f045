import { EventEmitter, once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, getDefaultAutoSelectFamilyAttemptTimeout, setDefaultAutoSelectFamilyAttemptTimeout } from "node:net";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { isLinux } from "../../../tests/support/system.ts";
import { Port } from "./port.ts";
import { extendAddressAttempts, probeWhenIdle } from "./tcp.ts";

beforeEach(() => void vi.useFakeTimers({ now: 0, toFake: ["Date", "setTimeout", "setInterval", "clearInterval"] }));
afterEach(() => void vi.useRealTimers());

/** Records the time and the arguments of each call. @param parameters of `setKeepAlive` in a version of Node. */
function socketWith(parameters: number) {
  const calls: unknown[][] = [];
  const setKeepAlive = (...args: unknown[]) => calls.push([Date.now(), ...args]);
  Object.defineProperty(setKeepAlive, "length", { value: parameters });
  return Object.assign(new EventEmitter(), { calls, setKeepAlive });
}

test.each([
  [4, "linux"],
  [2, "darwin"],
])("keepalive is set once, with etcd's values, if Node takes %i parameters on %s", (parameters, platform) => {
  const socket = socketWith(parameters);
  probeWhenIdle(socket, platform);
  vi.advanceTimersByTime(60_000);
  expect(socket.calls).toEqual([[0, true, 30_000, 15_000, 9]]);
});

test("an older Node on Linux allows one keepalive probe at a time, until the socket closes", () => {
  const socket = socketWith(2);
  probeWhenIdle(socket, "linux");
  vi.advanceTimersByTime(30_000);
  expect(socket.calls).toEqual([
    [13_500, true, 30_000],
    [13_700, false],
    [27_000, true, 30_000],
    [27_200, false],
  ]);
  socket.emit("close");
  expect(vi.getTimerCount()).toBe(0);
});

test.runIf(isLinux)("the system probes the connections of a port after 30 s of silence", async () => {
  const events = new EventEmitter();
  const port = new Port({ plain: (socket) => events.emit("accepted", socket) });
  const number = await port.open({ port: 0, host: "127.0.0.1" });
  const client = connect(number, "127.0.0.1");
  const [accepted] = await once(events, "accepted");
  onTestFinished(() => {
    for (const socket of [client, accepted]) socket.destroy();
    port.close();
  });
  vi.advanceTimersByTime(13_500);
  const local = `0100007F:${number.toString(16).toUpperCase().padStart(4, "0")}`;
  const rows = readFileSync("/proc/net/tcp", "utf8").split("\n").slice(1);
  const [timer = ""] = rows
    .map((row) => row.trim().split(/\s+/))
    .flatMap((row) => (row[1] === local && row[3] === "01" ? [row[5]] : []));
  // "02" is the timer for silent connections. It counts hundredths of a second.
  expect(timer).toMatch(/^02:/);
  expect(Number.parseInt(timer.slice(3), 16)).toBeLessThanOrEqual(3000);
});

test.each([
  [250, 500],
  [900, 900],
])("with Node's setting at %i ms, each address of a host gets %i ms", (given, expected) => {
  const before = getDefaultAutoSelectFamilyAttemptTimeout();
  onTestFinished(() => setDefaultAutoSelectFamilyAttemptTimeout(before));
  setDefaultAutoSelectFamilyAttemptTimeout(given);
  extendAddressAttempts();
  expect(getDefaultAutoSelectFamilyAttemptTimeout()).toBe(expected);
});
