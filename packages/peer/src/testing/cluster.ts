import { type MemberId, noMember, toClusterId } from "@quorate/base";
import { processClock } from "@quorate/base/testing";
import type { TlsPolicy } from "@quorate/platform";
import type { PeerLimits } from "../limits.ts";
import { PeerTransport } from "../transport.ts";
import { FakeHost, MemoryLogger } from "./fake-host.ts";

/** A transport with its fake member and its listener. */
export interface TransportMember {
  readonly host: FakeHost;
  readonly transport: PeerTransport;
  readonly logger: MemoryLogger;
  readonly url: string;
}

export interface TestMemberOptions {
  readonly limits?: Partial<PeerLimits>;
  readonly tls?: TlsPolicy;
  readonly listenUrl?: string;
  readonly clusterId?: bigint;
  readonly serverVersion?: string;
  /** How far the wall clock of this member is ahead. */
  readonly dateAheadMs?: number;
}

/** Starts a transport that listens on a free port. It has no peers. */
export async function startTransportMember(id: bigint, options: TestMemberOptions = {}): Promise<TransportMember> {
  const host = new FakeHost(id, options.clusterId === undefined ? undefined : toClusterId(options.clusterId));
  host.serverVersion = options.serverVersion ?? host.serverVersion;
  const logger = new MemoryLogger();
  const transport = new PeerTransport(host, {
    clock: { ...processClock, wallMs: () => processClock.wallMs() + (options.dateAheadMs ?? 0) },
    logger,
    dialTimeoutMs: 2_000,
    ...(options.tls === undefined ? {} : { tls: options.tls }),
    ...(options.limits === undefined ? {} : { limits: options.limits }),
  });
  const wanted = options.listenUrl ?? (options.tls === undefined ? "http://127.0.0.1:0" : "https://127.0.0.1:0");
  const { addresses } = await transport.listen([wanted]);
  const url = addresses[0] ?? "";
  host.urls = [url];
  return { host, transport, logger, url };
}

/** Makes all `members` peers of each other. */
export function introduce(members: readonly TransportMember[]): void {
  for (const a of members) {
    for (const b of members) if (a !== b) a.transport.addPeer(b.host.memberId, [b.url]);
  }
}

/** Returns how many streams a member has with another one, in each direction. */
export function streamsOf(member: TransportMember, with_: MemberId): { served: number; dialed: number } {
  let served = 0;
  let dialed = 0;
  for (const { message, fields } of member.logger.lines) {
    if (fields?.["remote-peer-id"] !== with_.toString(16) || with_ === noMember) continue;
    const step = message.startsWith("established TCP") ? 1 : message.startsWith("lost TCP") ? -1 : 0;
    if (fields["stream-writer-type"] !== undefined) served += step;
    if (fields["stream-reader-type"] !== undefined) dialed += step;
  }
  return { served, dialed };
}

/** Waits until all streams between `members` are open. */
export async function untilStreaming(members: readonly TransportMember[], withinMs?: number): Promise<void> {
  for (const a of members) {
    for (const b of members) {
      if (a === b) continue;
      await a.host.until(() => {
        const { served, dialed } = streamsOf(a, b.host.memberId);
        return served === 2 && dialed === 2;
      }, withinMs);
    }
  }
}
