import { type Clock, hexId, type LogFields, type Logger, type MemberId, LogThrottle } from "@quorate/base";
import {
  clusterIdHeader,
  clusterIdMismatch,
  type HeaderFields,
  headerOf,
  incompatibleVersion,
  minClusterVersion,
  parsePaddedId,
  peerUrlsHeader,
  serverFrom,
  serverVersion,
  toFieldMismatch,
} from "../headers.ts";
import type { PeerHost } from "../host.ts";
import type { UrlFailover } from "../dialing/url-failover.ts";
import { minClusterVersionText } from "../version.ts";

/** Header texts are cut to this length, because anybody can send them. */
const headerTextMax = 256;

const advice = {
  cluster:
    "the two members belong to different clusters; compare the members and any cluster token in their flags, " +
    "then move the --data-dir of the wrong one away and keep it, and start that member with the right flags",
  version: "the versions of the two members are too far apart; upgrade the older one by one minor version at a time",
  unknown:
    "a member that was just added is refused until the other one has applied its addition; " +
    "if this message is repeated, look at 'member list' and add the member, or stop it",
  removed:
    "the member was removed from the cluster; stop it; if it is needed, move its --data-dir away, and add it again",
  duplicate:
    "another process was started with a copy of this member's data and asks whether this one runs; it refuses to start, and tells what to do",
  target:
    "another member runs at this URL; compare the peer URLs in 'member list' with --listen-peer-urls of each member",
} as const;

/** Why a member refuses the stream of another member of the same cluster. */
export type StreamRefusal = "removed" | "unknown" | "duplicate" | "target";

const streamRefusals: Readonly<Record<StreamRefusal, string>> = {
  removed: "a removed member tried to connect",
  unknown: "failed to find remote peer in cluster",
  duplicate: "another process starts as this member",
  target: "ignored streaming request; ID mismatch",
};

/** The cause and the advice for each text of status 412. */
const refusedCauses: Readonly<Record<string, readonly [cause: string, advice: string]>> = {
  [incompatibleVersion]: ["server version incompatibility", advice.version],
  [clusterIdMismatch]: ["cluster ID mismatch", advice.cluster],
  [toFieldMismatch]: ["member ID mismatch", advice.target],
};

/** A peer that has refused a request. Its response came from the current URL. */
export interface RefusingPeer {
  readonly peerId: MemberId;
  readonly urls: UrlFailover;
}

/**
 * Logs that members refuse to talk to each other, with etcd's fields and with advice. Members try to
 * connect ten times a second, so each refusal is logged only once a minute for each cause and remote member.
 */
export class RefusalLog {
  readonly #host: PeerHost;
  readonly #logger: Logger;
  readonly #logThrottle: LogThrottle;

  constructor(host: PeerHost, clock: Clock, logger: Logger) {
    this.#host = host;
    this.#logger = logger;
    this.#logThrottle = new LogThrottle(() => clock.nowMs());
  }

  /** Logs that this member refuses a request with status 412 and `reason`. */
  refused(headers: HeaderFields, reason: string): void {
    const isVersion = reason === incompatibleVersion;
    const message = isVersion ? "failed version compatibility check" : "request cluster ID mismatch";
    const remote = headerText(headers, serverFrom);
    this.#warn(message, remote, () => ({
      ...this.#local(),
      "local-member-server-version": this.#host.serverVersion,
      "local-member-server-minimum-cluster-version": minClusterVersionText,
      "remote-peer-server-name": remote,
      "remote-peer-server-version": headerText(headers, serverVersion),
      "remote-peer-server-minimum-cluster-version": headerText(headers, minClusterVersion),
      "remote-peer-cluster-id": headerText(headers, clusterIdHeader),
      "remote-peer-urls": headerText(headers, peerUrlsHeader),
      advice: isVersion ? advice.version : advice.cluster,
    }));
  }

  /** Logs that this member refuses a stream from the member `from`. */
  refusedStream(headers: HeaderFields, from: MemberId, why: StreamRefusal): void {
    this.#warn(streamRefusals[why], hexId(from), () => ({
      ...this.#local(),
      "remote-peer-id-from": hexId(from),
      "remote-peer-urls": headerText(headers, peerUrlsHeader),
      advice: advice[why],
    }));
  }

  /** Logs that two processes at `places` run as the member `id`. */
  duplicates(id: MemberId, addresses: readonly string[]): void {
    this.#warn("two processes run as the same member", hexId(id), () => ({
      ...this.#local(),
      "remote-peer-id": hexId(id),
      "remote-addresses": addresses.map((address) => address.slice(0, headerTextMax)),
      advice:
        "one of them was started with a copy of the other's data; stop the one that is not at the peer URL of 'member list', " +
        "and move its --data-dir away; keep that directory, because it may hold the only copy of a write",
    }));
  }

  /** Logs that a peer has refused a request with status 412 and `reason`. */
  refusedBy(peer: RefusingPeer, headers: HeaderFields, reason: string): void {
    const [cause, what] = refusedCauses[reason] ?? [];
    if (cause === undefined) return;
    this.#warnOfPeer(`a peer refuses this member: ${cause}`, peer, {
      "remote-peer-cluster-id": headerText(headers, clusterIdHeader),
      "remote-peer-server-version": headerText(headers, serverVersion),
      error: reason,
      advice: what,
    });
  }

  /** Logs that a peer does not know this member. */
  unknownTo(peer: RefusingPeer): void {
    const message = "a peer refuses this member: not in its member list";
    this.#warnOfPeer(message, peer, { advice: advice.unknown });
  }

  /** Logs that the program at the URL of a peer has no streams. It may not be a member at all. */
  withoutStreams(peer: RefusingPeer, headers: HeaderFields): void {
    this.#warnOfPeer("request sent was not answered by a peer listener", peer, {
      "remote-peer-server-version": headerText(headers, serverVersion),
      error: "unsupported stream type",
      advice: "something else answers at this URL; compare it with --listen-peer-urls of that member",
    });
  }

  #warnOfPeer(message: string, { peerId, urls }: RefusingPeer, fields: LogFields): void {
    this.#warn(message, hexId(peerId), () => ({
      ...this.#local(),
      "remote-peer-id": hexId(peerId),
      "remote-peer-url": urls.current ?? "",
      ...fields,
    }));
  }

  #local(): LogFields {
    const { memberId, clusterId } = this.#host;
    return { "local-member-id": hexId(memberId), "local-member-cluster-id": hexId(clusterId) };
  }

  #warn(message: string, remote: string, fields: () => LogFields): void {
    if (this.#logThrottle.passes(`${remote} ${message}`)) this.#logger.log("warn", message, fields());
  }
}

/** Returns the text of a header, shortened. For an ID, removes leading zeros. */
function headerText(headers: HeaderFields, name: string): string {
  const text = headerOf(headers, name) ?? "";
  const id = name === serverFrom ? parsePaddedId(text) : undefined;
  return id === undefined ? text.slice(0, headerTextMax) : hexId(id);
}
