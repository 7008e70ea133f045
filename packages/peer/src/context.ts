import type { Clock, Logger, MemberId, RateLimit, Scheduler } from "@quorate/base";
import type { PeerActivity } from "./dialing/activity.ts";
import type { Dialer } from "./dialing/dialer.ts";
import type { PeerHost } from "./host.ts";
import type { PeerLimits } from "./limits.ts";
import type { RefusalLog } from "./serving/refusal-log.ts";
import type { UrlFailover } from "./dialing/url-failover.ts";

/** The bytes and failures of one peer since it was added. */
export interface PeerTraffic {
  sentBytes: number;
  receivedBytes: number;
  sendFailures: number;
}

/** What all parts for one peer share. */
export interface PeerContext {
  readonly host: PeerHost;
  readonly peerId: MemberId;
  /** Whether the peer is a known member. Otherwise, anybody can have sent its ID and URLs. */
  readonly isMember: boolean;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly limits: PeerLimits;
  readonly dialer: Dialer;
  readonly activity: PeerActivity;
  readonly urls: UrlFailover;
  readonly traffic: PeerTraffic;
  readonly refusals: RefusalLog;
  /** Limits how much all peers together raise the term on their streams. */
  readonly raises: RateLimit;
  /** Called with the round trip time of each probe. */
  readonly onRoundTrip: ((peer: MemberId, ms: number) => void) | undefined;
}

/** The two streams that each member serves to each peer. */
export type StreamKind = "message" | "msgapp";
