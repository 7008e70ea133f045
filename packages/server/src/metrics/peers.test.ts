import { toMemberId } from "@quorate/base";
import type { PeerTransport } from "@quorate/peer";
import { expect, test } from "vitest";
import { MetricsWriter } from "./exposition.ts";
import { PeerMetrics } from "./peers.ts";

test("metrics show the smoothed round trip time to each member in seconds", () => {
  const metrics = new PeerMetrics();
  const self = toMemberId(1n);
  const near = toMemberId(0xan);
  const far = toMemberId(0xbn);
  for (const ms of [8000, 9000]) metrics.onRoundTrip(near, ms);
  metrics.onRoundTrip(far, 2000);
  const w = new MetricsWriter();
  metrics.write(w, self, { traffic: () => [] } as Partial<PeerTransport> as PeerTransport);
  const sums = w.text().match(/^etcd_network_peer_round_trip_time_seconds_(sum|count).*$/gm);
  expect(sums).toEqual([
    'etcd_network_peer_round_trip_time_seconds_sum{To="a"} 3',
    'etcd_network_peer_round_trip_time_seconds_count{To="a"} 2',
    'etcd_network_peer_round_trip_time_seconds_sum{To="b"} 0.25',
    'etcd_network_peer_round_trip_time_seconds_count{To="b"} 1',
  ]);
});

test.each([[[]], [[2n, 3n]]])("the known peers are this member and the others %s", (others) => {
  const traffic = others.map((id) => ({ id, sentBytes: 0, receivedBytes: 0, sendFailures: 0 }));
  const w = new MetricsWriter();
  new PeerMetrics().write(w, toMemberId(1n), { traffic: () => traffic, activeSince: () => 0 } as never);
  expect(w.text().match(/^etcd_network_known_peers.*$/gm)).toEqual(
    [1n, ...others].map((id) => `etcd_network_known_peers{Local="1",Remote="${id}"} 1`),
  );
});
