import { hexId, type MemberId } from "@quorate/base";
import type { PeerTransport } from "@quorate/peer";
import { ByMember } from "./by-member.ts";
import { exponentialBounds, zeroOrOne, Histogram, type MetricsWriter } from "./exposition.ts";

const roundTripBounds = exponentialBounds(0.0001, 2, 16);

/** The weight of a new probe in the moving average, as for TCP's smoothed round trip time (RFC 6298). */
const probeWeight = 1 / 8;

interface Link {
  /** Starts at 0, as in etcd. Its alert expects that one late probe, as during a pause of the peer, counts little. */
  smoothedMs: number;
  readonly seconds: Histogram;
}

/** Measures round trips to peers, and counts the bytes sent and received. */
export class PeerMetrics {
  readonly #roundTrips: ByMember<Link> = new ByMember(() => ({
    smoothedMs: 0,
    seconds: new Histogram(roundTripBounds),
  }));

  readonly onRoundTrip = (peer: MemberId, ms: number): void => {
    const link = this.#roundTrips.of(peer);
    link.smoothedMs += probeWeight * (ms - link.smoothedMs);
    link.seconds.observe(link.smoothedMs / 1000);
  };

  write(w: MetricsWriter, self: MemberId, transport: PeerTransport): void {
    const traffic = transport.traffic();
    const local = hexId(self);
    const by = (
      label: "To" | "From",
      value: (peer: (typeof traffic)[number]) => number,
    ): [Record<string, string>, number][] => traffic.map((peer) => [{ [label]: hexId(peer.id) }, value(peer)]);
    const sent = by("To", (peer) => peer.sentBytes);
    const received = by("From", (peer) => peer.receivedBytes);
    const failures = by("To", (peer) => peer.sendFailures);
    w.metric("etcd_network_peer_sent_bytes_total", "counter", "Outgoing Raft traffic to each peer, in bytes.", sent);
    w.metric(
      "etcd_network_peer_received_bytes_total",
      "counter",
      "Incoming Raft traffic from each peer, in bytes.",
      received,
    );
    w.metric(
      "etcd_network_peer_sent_failures_total",
      "counter",
      "Raft messages that this member could not post to each peer.",
      failures,
    );
    const active = traffic.map(
      ({ id }) => [{ Local: local, Remote: hexId(id) }, zeroOrOne(transport.activeSince(id) > 0)] as const,
    );
    w.metric("etcd_network_active_peers", "gauge", "1 while this member can reach the peer, else 0.", active);
    w.histogram(
      "etcd_network_peer_round_trip_time_seconds",
      "Moving average of the time until a peer answers a probe of this member.",
      this.#roundTrips.entries().map(([id, { seconds }]) => [{ To: hexId(id) }, seconds] as const),
    );
    const known = [self, ...traffic.map(({ id }) => id)].map((id) => [{ Local: local, Remote: hexId(id) }, 1] as const);
    w.metric("etcd_network_known_peers", "gauge", "1 for each member, reachable or not, including this one.", known);
  }
}
