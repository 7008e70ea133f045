import type { Socket } from "node:net";
import { type CallPeer, type Clock, type CountedConnection, MemoryBudget, type MemoryPool } from "@quorate/base";
import { peerOfSocket } from "./disconnect.ts";
import { descriptorLimit } from "./process-facts.ts";

/** File descriptors for the WAL, the database and other members. etcd keeps the same number. */
const reservedDescriptors = 150;
/** The part of them for connections that other members open. Anybody can open such connections. */
const reservedForPeers = 100;
const peerConnectionsMost = 4096;

/** Returns how many connections to the peer port a process may accept that can open `descriptorsMax` files. */
export function peerConnectionsMax(descriptorsMax: number | undefined = descriptorLimit()): number {
  if (descriptorsMax === undefined) return peerConnectionsMost;
  return Math.min(peerConnectionsMost, Math.max(reservedForPeers, Math.floor(descriptorsMax / 16)));
}

/** The measured memory of an idle connection. */
const plainBytes = 16 * 1024;
const tlsBytes = 48 * 1024;
/** A connection has this time to begin a call. Otherwise a crowd of new ones would close each other's handshakes. */
const graceMs = 2000;
/** The part of both limits that streams over HTTP/1.1 leave free, and by which buffered headers may exceed the memory. */
const sparePart = 1 / 16;

type Shortage = "file descriptors" | "memory";

const counted: WeakMap<Socket, CountedConnection> = new WeakMap();

/** Returns undefined for a socket that no budget has admitted. */
export const countedConnection = (socket: Socket): CountedConnection | undefined => counted.get(socket);

interface OpenConnection extends CountedConnection {
  readonly peer: () => CallPeer;
  /** The last argument of `hold`. */
  heldBytes: number;
  /** Removes the connection from the budget. Idempotent. */
  readonly release: () => void;
}

export interface ConnectionBudgetOptions {
  readonly clock: Clock;
  /** Without it, only the file descriptors limit the connections. */
  readonly pool?: MemoryPool;
  /** Both are called for each connection, so they must limit their rate. */
  readonly log?: {
    onRefused(peer: CallPeer, connections: number, reason: string): void;
    onDisconnected(peer: CallPeer, reason: string): void;
  };
  /** The limit of the process. By default, the one of the operating system. */
  readonly descriptorsMax?: number;
  /** The descriptors that clients cannot use, and what they are for. By default, those that a member needs. */
  readonly reserved?: { readonly descriptors: number; readonly purpose: string };
}

/**
 * Keeps the connections of clients within the file descriptors and the memory of the process.
 *
 * When one of the two is short, it closes the connection that has had no call for the longest time (LRU). So leaked
 * connections cannot lock new clients out. A new connection is refused only if none can be closed.
 */
export class ConnectionBudget {
  readonly #max: number;
  readonly #purpose: string;
  readonly #memory: MemoryBudget;
  readonly #clock: Clock;
  readonly #log: ConnectionBudgetOptions["log"];
  /** Since when connections are idle, the oldest first. Those that have got a call leave when their turn comes. */
  readonly #idleSinceMs: Map<OpenConnection, number> = new Map();
  #open = 0;

  /** @throws Error if the limit of file descriptors is too low for any connection. */
  constructor({ clock, pool, log, descriptorsMax = descriptorLimit(), reserved }: ConnectionBudgetOptions) {
    const descriptors =
      reserved?.descriptors ?? reservedDescriptors - reservedForPeers + peerConnectionsMax(descriptorsMax);
    this.#max = (descriptorsMax ?? Number.POSITIVE_INFINITY) - descriptors;
    if (this.#max <= 0) {
      throw new Error(
        `this process may open only ${descriptorsMax} files, but it needs more than ${descriptors}; ` +
          "set a higher limit, for example with `ulimit -n 65536`",
      );
    }
    this.#purpose = reserved?.purpose ?? "the WAL, the database and other members";
    this.#memory = pool?.connections ?? new MemoryBudget(Number.POSITIVE_INFINITY);
    this.#clock = clock;
    this.#log = log;
    if (pool !== undefined) pool.closeIdleConnection = () => this.#closeOldest("memory", graceMs);
  }

  /** Counts a connection until it closes. Destroys it if there is no room. @returns whether it may be used. */
  admit(socket: Socket, isTls = false): boolean {
    const bytes = isTls ? tlsBytes : plainBytes;
    const shortage = this.#makeRoom(() => this.#shortage(1, bytes));
    if (shortage === undefined) {
      counted.set(socket, this.#count(socket, bytes));
      return true;
    }
    const reason =
      shortage === "memory"
        ? "the connections have reached their memory limit; raise --memory-limit"
        : `the remaining file descriptors are reserved for ${this.#purpose}`;
    this.#log?.onRefused(peerOfSocket(socket), this.#open, reason);
    socket.destroy();
    return false;
  }

  /** Call this when the handshake of TLS is complete. `socket` then stands for the admitted socket `raw`. */
  onSecure(socket: Socket, raw: Socket): void {
    const connection = counted.get(raw);
    if (connection === undefined) return;
    counted.set(socket, connection);
    connection.close = () => void socket.destroy();
    connection.onIdle();
  }

  #count(socket: Socket, socketBytes: number): OpenConnection {
    let isOpen = true;
    const connection: OpenConnection = {
      peer: () => peerOfSocket(socket),
      heldBytes: 0,
      hasCall: () => false,
      close: () => void socket.destroy(),
      onIdle: () => {
        this.#idleSinceMs.delete(connection);
        if (isOpen) this.#idleSinceMs.set(connection, this.#clock.nowMs());
      },
      hold: (bytes) => {
        if (!isOpen) return;
        const change = bytes - connection.heldBytes;
        connection.heldBytes = bytes;
        this.#memory.add(change);
        if (change > 0) this.#shrink();
      },
      admitsStream: () => this.#admitsStream(connection),
      release: () => {
        if (!isOpen) return;
        isOpen = false;
        this.#open -= 1;
        this.#memory.add(-socketBytes - connection.heldBytes);
        this.#idleSinceMs.delete(connection);
      },
    };
    this.#open += 1;
    this.#memory.add(socketBytes);
    socket.once("close", connection.release);
    connection.onIdle();
    return connection;
  }

  #shortage(connections: number, bytes: number): Shortage | undefined {
    if (this.#open + connections > this.#max) return "file descriptors";
    return this.#memory.bytes + bytes <= this.#memory.bytesMax ? undefined : "memory";
  }

  /** Closes idle connections while there is a shortage. @returns the shortage that remains. */
  #makeRoom(shortageOf: () => Shortage | undefined, idleMsMin = graceMs): Shortage | undefined {
    let shortage = shortageOf();
    while (shortage !== undefined && this.#closeOldest(shortage, idleMsMin)) shortage = shortageOf();
    return shortage;
  }

  /** Headers cannot be refused before they are buffered. So if they far exceed the limit, new connections close too. */
  #shrink(): void {
    if (this.#makeRoom(() => this.#shortage(0, 0)) === undefined) return;
    this.#makeRoom(() => this.#shortage(0, -this.#memory.bytesMax * sparePart), 0);
  }

  #admitsStream(connection: OpenConnection): boolean {
    const spare = (max: number): number => (Number.isFinite(max) ? Math.floor(max * sparePart) : 0);
    this.#idleSinceMs.delete(connection);
    const shortage = this.#makeRoom(() => this.#shortage(spare(this.#max), spare(this.#memory.bytesMax)));
    if (shortage !== undefined)
      this.#log?.onDisconnected(connection.peer(), `it asks for a stream, and the server is short of ${shortage}`);
    return shortage === undefined;
  }

  #closeOldest(shortage: Shortage, idleMsMin: number): boolean {
    const latestMs = this.#clock.nowMs() - idleMsMin;
    for (const [connection, sinceMs] of this.#idleSinceMs) {
      if (sinceMs > latestMs && connection.heldBytes === 0) return false;
      this.#idleSinceMs.delete(connection);
      if (connection.hasCall()) continue;
      const reason = `it has no call, and the server is short of ${shortage}`;
      this.#log?.onDisconnected(connection.peer(), reason);
      connection.release();
      connection.close(reason);
      return true;
    }
    return false;
  }
}
