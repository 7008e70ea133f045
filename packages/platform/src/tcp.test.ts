import { EventEmitter, once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, getDefaultAutoSelectFamilyAttemptTimeout, setDefaultAutoSelectFamilyAttemptTimeout } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { isLinux } from "../../../tests/support/system.ts";
import { Port } from "./port.ts";
import { extendAddressAttempts, probeWhenIdle } from "./tcp.ts";

test("keepalive has etcd's values", () => {
  const setKeepAlive = vi.fn();
  probeWhenIdle({ setKeepAlive });
  expect(setKeepAlive.mock.calls).toEqual([[{ enable: true, initialDelay: 30_000, interval: 15_000, count: 9 }]]);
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
