import { VirtualClock } from "@quorate/base/testing";
import { afterEach, expect, test } from "vitest";
import type { PeerContext } from "../context.ts";
import type { TransportMember } from "../testing/cluster.ts";
import { StartedMembers } from "../testing/started-members.ts";
import { Prober } from "./prober.ts";

const scope = new StartedMembers();
afterEach(() => scope.close());

const limits = { probeIntervalMs: 5 };
const linesOf = ({ logger }: TransportMember, message: string): number =>
  logger.lines.filter((line) => line.message === message).length;

/** Waits until `a` has probed `b` successfully `count` more times. */
async function untilProbed(a: TransportMember, b: TransportMember, count = 1): Promise<void> {
  for (let i = 0; i < count; i++) {
    const before = a.transport.probed(b.host.memberId);
    await a.host.until(() => a.transport.probed(b.host.memberId) !== before);
  }
}

test("a wrong clock of another member is logged once a minute, not at each probe", async () => {
  const a = await scope.start(0xa1n, { limits });
  const b = await scope.start(0xb2n, { dateAheadMs: 5_000 });
  a.transport.addPeer(b.host.memberId, [b.url]);
  await untilProbed(a, b, 5);
  expect(a.transport.probed(b.host.memberId)?.clockAheadMs).toBeGreaterThan(4_000);
  expect(linesOf(a, "prober found high clock drift")).toBe(1);
});

test("a member that does not respond to probes is logged once for each outage", async () => {
  const a = await scope.start(0xa1n, { limits });
  const b = await scope.start(0xb2n);
  a.transport.addPeer(b.host.memberId, [b.url]);
  for (let outages = 1; outages <= 2; outages++) {
    await untilProbed(a, b);
    a.transport.updatePeer(b.host.memberId, ["http://127.0.0.1:1"]);
    await a.host.until(() => linesOf(a, "prober detected unhealthy status") === outages);
    a.transport.updatePeer(b.host.memberId, [b.url]);
  }
});

test("a pause during a probe is not logged as a clock drift", async () => {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const exchange = async (): Promise<{ body: string }> => {
    await new Promise<void>((resolve) => clock.startTimer(4000, resolve));
    return { body: JSON.stringify({ OK: true, Now: new Date(clock.wallMs()) }) };
  };
  const logger = { log: (_level: string, message: string) => lines.push(message) };
  const peer = { clock, limits, logger, peerId: 1n, urls: { current: "http://b" }, dialer: { exchange } };
  const prober = new Prober(peer as unknown as PeerContext);
  prober.start();
  await clock.advance(5000);
  expect([prober.result().roundTripMs, lines]).toEqual([4000, []]);
});
