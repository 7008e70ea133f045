import { connect, createServer, type Server, type Socket } from "node:net";
import { once } from "node:events";
import type { ServerCluster, ServerMember } from "./cluster.ts";
import { freePort } from "./ports.ts";
import type { Scope } from "./scope.ts";
import { openerOf } from "./sockets.ts";

const tlsHandshake = 0x16;

/** A connection between two members, with both its sockets. */
interface Link {
  readonly to: string;
  /** The advertised URL of the member that connects. Empty until a request names it. */
  from: string;
  readonly sockets: readonly [Socket, Socket];
  /** It was opened while new connections were dropped. */
  readonly isDropped: boolean;
}

/**
 * The network between the members of a cluster. A test can cut off single members, or delay them.
 *
 * Members advertise the URLs of proxies. While a member is cut off, the proxies drop its data in both directions, as in
 * a real partition: connections stay open, and no member gets an error. The requests of a connection tell which
 * member sends them. Those about the status do not, so they still arrive from a cut-off member. TLS hides the
 * requests, and those for probes and leases name no sender, so Linux is asked for the sender then.
 */
export class PeerNetwork {
  readonly #advertised = new Map<ServerMember, string>();
  readonly #relays = new Map<ServerMember, Server>();
  readonly #links = new Set<Link>();
  #cutOff: string | undefined;
  #isAllCut = false;
  #onlyFrom: string | undefined;
  #firewalled: string | undefined;
  readonly #delaysMs = new Map<string | undefined, number>();
  #slow: { readonly url: string; readonly bytesPerMs: number; freeMs: number } | undefined;

  /** Inserts proxies between members that were prepared but not started. */
  static async between(scope: Scope, cluster: ServerCluster): Promise<PeerNetwork> {
    const network = new PeerNetwork();
    for (const member of cluster.members) await network.#forwardTo(scope, member);
    for (const member of cluster.members) {
      member.flags = member.flags.map((flag) => (flag.startsWith("--listen-") ? flag : network.#translate(flag)));
    }
    return network;
  }

  async #forwardTo(scope: Scope, member: ServerMember): Promise<void> {
    const { hostname, port } = new URL(member.peerUrl);
    const url = `http://${hostname}:${await freePort()}`;
    this.#advertised.set(member, url);
    const server = createServer({ noDelay: true }, (incoming) => {
      this.#connect(url, incoming, connect({ host: hostname, port: Number(port), noDelay: true }));
    });
    this.#relays.set(member, server);
    await this.accept(member);
    scope.defer(() => {
      for (const { sockets } of this.#links) for (const socket of sockets) socket.destroy();
      server.close();
    });
  }

  /** Closes the advertised port of a member, as the end of its process would without a proxy. */
  refuse(member: ServerMember): void {
    this.#relays.get(member)?.close();
  }

  /** Opens the advertised port of a member. */
  async accept(member: ServerMember): Promise<void> {
    const { hostname, port } = new URL(this.urlOf(member));
    const server = this.#relays.get(member);
    if (server !== undefined) await once(server.listen(Number(port), hostname), "listening");
  }

  /** Returns the URL at which the other members reach this one. */
  urlOf(member: ServerMember): string {
    return this.#translate(member.peerUrl);
  }

  /** Returns the URL of the member that has opened a connection, or a text that matches no member. */
  #senderOf(incoming: Socket): string {
    const members = [...this.#advertised.keys()].filter(({ started }) => started);
    const pid = openerOf(
      incoming,
      members.map(({ process }) => process.pid),
    );
    const sender = members.find(({ process }) => process.pid === pid);
    return sender === undefined ? "no member" : this.urlOf(sender);
  }

  #translate(flag: string): string {
    let translated = flag;
    for (const [{ peerUrl }, url] of this.#advertised) translated = translated.replace(peerUrl, url);
    return translated;
  }

  #connect(to: string, incoming: Socket, outgoing: Socket): void {
    const link: Link = { to, from: "", sockets: [incoming, outgoing], isDropped: to === this.#firewalled };
    this.#links.add(link);
    const inward = this.#lane(link);
    const outward = this.#lane(link);
    for (const socket of link.sockets) {
      socket.on("error", () => undefined); // A close event follows.
      socket.on("close", () =>
        (socket === incoming ? inward : outward)(() => {
          for (const one of link.sockets) one.destroy();
          this.#links.delete(link);
        }),
      );
    }
    const pass = (bytes: Buffer, from: Socket, to: Socket): void => {
      const slow = this.#slow;
      if (slow?.url === (from === incoming ? link.to : link.from)) {
        slow.freeMs = Math.max(slow.freeMs, performance.now()) + bytes.length / slow.bytesPerMs;
        from.pause();
        to.write(bytes, () => setTimeout(() => from.resume(), Math.max(0, slow.freeMs - performance.now())));
        return;
      }
      // A member that does not read must slow its sender down.
      if (to.write(bytes) || from.isPaused()) return;
      from.pause();
      to.once("drain", () => from.resume());
    };
    incoming.once("data", (bytes) => {
      if (bytes[0] === tlsHandshake) link.from = this.#senderOf(incoming);
    });
    incoming.on("data", (bytes) => {
      if (this.#isAllCut) return;
      // Raft's requests name their sender in a header, and those about identities in the body.
      link.from ||= /(?:^x-peerurls: |"peerUrls":\[")([^,"\r]+)/im.exec(bytes.toString("latin1"))?.[1] ?? "";
      // The search for a sender blocks all relays. etcd opens many connections for leases, so these get it only in a cut.
      const needsSender = (): boolean =>
        bytes.includes("GET /raft/probing") || (this.#cutOff !== undefined && bytes.includes("POST /leases"));
      if (link.from === "" && process.platform === "linux" && needsSender()) link.from = this.#senderOf(incoming);
      if (!this.#isCut(link)) inward(() => pass(bytes, incoming, outgoing));
    });
    outgoing.on("data", (bytes) => {
      if (!this.#isCut(link)) outward(() => pass(bytes, outgoing, incoming));
    });
  }

  /** Returns a function that runs the events of one direction after the delay of the link, and in their order. */
  #lane(link: Link): (event: () => void) => void {
    const waiting: (() => void)[] = [];
    return (event) => {
      const ms = this.#delaysMs.get(link.from) ?? this.#delaysMs.get(link.to) ?? 0;
      if (ms === 0 && waiting.length === 0) return event();
      waiting.push(event);
      setTimeout(() => waiting.shift()?.(), ms);
    };
  }

  /** Delays the data from and to a member by `ms` in each direction. */
  delay(member: ServerMember, ms: number): void {
    this.#delaysMs.set(this.#advertised.get(member), ms);
  }

  /** Limits the throughput of all data to a member. */
  throttle(member: ServerMember, megabits: number): void {
    this.#slow = { url: this.urlOf(member), bytesPerMs: megabits * 125, freeMs: 0 };
  }

  /** New connections to a member get no answer. The open ones keep working. */
  dropNewConnections(member: ServerMember): void {
    this.#firewalled = this.#advertised.get(member);
  }

  #isCut({ from, to, isDropped }: Link): boolean {
    if (isDropped || this.#isAllCut) return true;
    if (this.#onlyFrom !== undefined && from !== this.#onlyFrom && to !== this.#onlyFrom) return false;
    return this.#cutOff !== undefined && (from === this.#cutOff || to === this.#cutOff);
  }

  /** Cuts off a member from all others, or only from one. */
  cutOff(member: ServerMember, onlyFrom?: ServerMember): void {
    this.#onlyFrom = onlyFrom && this.#advertised.get(onlyFrom);
    this.#cutOff = this.#advertised.get(member);
  }

  /** Partitions each member from each other one. */
  cutAll(): void {
    this.#isAllCut = true;
  }

  /** Reconnects all members. Connections that have lost data are closed. */
  heal(): void {
    const cut = [...this.#links].filter((link) => this.#isCut(link));
    this.#cutOff = undefined;
    this.#isAllCut = false;
    this.#firewalled = undefined;
    for (const { sockets } of cut) for (const socket of sockets) socket.destroy();
  }
}
