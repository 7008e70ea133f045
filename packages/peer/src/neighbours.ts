/**
 * Members in one thread call each other without sockets, because their connections would take half of the start of a test
 * cluster. Only working links do this. Faults, refusals and snapshots use the sockets, so they behave as between processes.
 */
import type { MemberId } from "@quorate/base";
import type { Message } from "@quorate/raft";
import { featuresHeader } from "./headers.ts";
import { identityPath, type PeerBinaryAnswer, type PeerHost, statusPath } from "./host.ts";

/** The end of a link at a neighbour. */
export interface NeighbourLink {
  /** Tells the neighbour that the link works. */
  activate(): void;
  /** Gives the neighbour a copy of the message in its next turn. Returns the size in bytes. */
  receive(message: Message, badge: string | undefined): number;
}

/** Another member in this thread. */
export interface Neighbour {
  readonly host: PeerHost;
  /** Undefined unless the neighbour has this peer. */
  linkOf(id: MemberId): NeighbourLink | undefined;
}

/** The network between the members of one thread, as one of them sees it. */
export interface LocalNetwork {
  /** Returns the port to dial for that of a URL, so that the owner of the network can tell the links apart. */
  portFor(port: number): number;
  /** Undefined if the URL is that of no neighbour, or if no data may pass now. */
  neighbourAt(url: string): Neighbour | "down" | undefined;
}

export interface NeighbourAnswer extends PeerBinaryAnswer {
  readonly headers?: Readonly<Record<string, string>>;
}

type Query = (host: PeerHost, body: Buffer, path: string) => Promise<NeighbourAnswer>;

const refused: NeighbourAnswer = { status: 400, body: "malformed request" };
const answerWith = (body: Uint8Array | string | undefined): NeighbourAnswer =>
  body === undefined ? refused : { status: 200, body };
const askLeases: Query = async (host, body, path) => (await host.leases?.(path, body)) ?? refused;

/** The frequent queries, by path. */
export const neighbourQueries: ReadonlyMap<string, Query> = new Map<string, Query>([
  [identityPath, async (host, body) => answerWith(await host.identity?.(body.toString()))],
  [statusPath, async (host) => answerWith(host.statusView?.())],
  ["/leases", askLeases],
  ["/leases/internal", askLeases],
  [
    "/version",
    async (host) => ({
      ...answerWith(host.versionJson()),
      headers: host.features === undefined ? {} : { [featuresHeader.toLowerCase()]: host.features.join(",") },
    }),
  ],
]);
