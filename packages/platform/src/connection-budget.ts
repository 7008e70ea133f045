import type { Socket } from "node:net";
import { type CallPeer, type Clock, type CountedConnection, MemoryBudget, type MemoryPool } from "@quorate/base";
import { peerOfSocket } from "./disconnect.ts";
import { descriptorLimit, residentBytes } from "./process-facts.ts";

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
/** The part of the descriptors that streams leave to calls, and by which buffered headers may exceed the memory. */
const sparePart = 1 / 16;
/** The memory that streams leave to calls, as a part of the pool. */
const callsPart = 1 / 10;
/**
 * Returns the memory that must be free for the process to have some to spare. The log, the page cache, the reserves of
 * the pool and garbage grow under load even with few connections. A large list and garbage need as much under a small limit.
 */
const headroomBytes = (limitBytes: number): number => Math.max(limitBytes / 3, 112 * 1024 ** 2);
/** Enough for the probes and scrapers of one process. */
const reserveConnectionsMax = 16;

type Shortage = "file descriptors" | "memory";
/** Which connections without a call may be closed: those after `graceMs`, also newer ones with buffered headers, or all. */
type Victims = "idle" | "stalled" | "all";

const counted: WeakMap<Socket, CountedConnection> = new WeakMap();

/** Returns undefined for a socket that no budget has admitted. */
export const countedConnection = (socket: Socket): CountedConnection | undefined => counted.get(socket);

interface OpenConnection extends CountedConnection {
  readonly peer: () => CallPeer;
  /** The last argument of `hold`. */
  heldBytes: number;
  readonly socketBytes: number;
  /** Whether a stream was admitted since the connection was last idle. */
  hasStream: boolean;
  /** Removes the connection from the budget. Idempotent. */
  readonly release: () => void;
}

/** What a port needs from a budget. */
export type ConnectionAdmission = Pick<ConnectionBudget, "admit" | "onSecure">;

export interface ConnectionBudgetOptions {
  readonly clock: Clock;
  /** Without it, only the file descriptors limit the connections. */
  readonly pool?: MemoryPool;
  /** The limit of the process. Without it, connections never exceed their budget in the pool. */
  readonly memoryLimitBytes?: number;
  /** Returns what the process uses now. By default, its resident set. */
  readonly usedBytes?: () => number | undefined;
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
 *
 * A connection with a stream never becomes idle, so watchers could take the last one, and lock all writers out. So streams
 * leave some room to calls. Calls get that room even if the budget has shrunk since the streams were admitted.
 *
 * The budget assumes the highest cost of a connection, and the real one is often half of that. So a client is refused for
 * lack of memory only if the process itself is short too.
 */
export class ConnectionBudget {
  #max: number;
  readonly #purpose: string;
  readonly #memory: MemoryBudget;
  readonly #callsBytes: number;
  readonly #hasSpareMemory: () => boolean;
  readonly #clock: Clock;
  readonly #log: ConnectionBudgetOptions["log"];
  /** Since when connections are idle, the oldest first. Those that have got a call leave when their turn comes. */
  readonly #idleSinceMs: Map<OpenConnection, number> = new Map();
  /** Those whose stream was refused. Their clients try again, so they never look idle. They are closed first. */
  readonly #refused: Set<OpenConnection> = new Set();
  #open = 0;
  /** The connections with a stream, and their memory. */
  #streams = 0;
  #streamBytes = 0;

  /** @throws Error if the limit of file descriptors is too low for any connection. */
  constructor(options: ConnectionBudgetOptions) {
    const { clock, pool, log, descriptorsMax = descriptorLimit(), reserved } = options;
    const { memoryLimitBytes = 0, usedBytes = residentBytes } = options;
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
    this.#callsBytes = Math.floor((pool?.bytesMax ?? 0) * callsPart);
    this.#hasSpareMemory = () =>
      (usedBytes() ?? Number.POSITIVE_INFINITY) < memoryLimitBytes - headroomBytes(memoryLimitBytes);
    this.#clock = clock;
    this.#log = log;
    if (pool !== undefined)
      pool.closeIdleConnection = () => !this.#callsFitTheirRoom() && this.#closeOldest("memory", "stalled");
  }

  /** Counts a connection until it closes. Destroys it if there is no room. @returns whether it may be used. */
  admit(socket: Socket, isTls = false): boolean {
    const shortage = this.#tryToAdmit(socket, isTls);
    if (shortage === undefined) return true;
    const reason =
      shortage === "memory"
        ? "the connections have reached their memory limit; raise --memory-limit"
        : `the remaining file descriptors are reserved for ${this.#purpose}`;
    this.#log?.onRefused(peerOfSocket(socket), this.#open, reason);
    socket.destroy();
    return false;
  }

  #tryToAdmit(socket: Socket, isTls = false): Shortage | undefined {
    const bytes = isTls ? tlsBytes : plainBytes;
    const shortageOf = (): Shortage | undefined => this.#shortage(1, bytes);
    let shortage = this.#makeRoom(shortageOf, "idle");
    if (shortage === "memory" && this.#hasSpareMemory()) shortage = undefined;
    else if (shortage !== undefined) shortage = this.#makeRoom(shortageOf, "stalled");
    if (shortage === undefined) counted.set(socket, this.#count(socket, bytes));
    return shortage;
  }

  /**
   * Sets a few descriptors aside for the ports of probes and metrics. These use their reserve first, because a connection
   * in it is never closed for a client.
   */
  withReserve(): ConnectionAdmission {
    const descriptorsMax = Math.min(reserveConnectionsMax, Math.ceil(this.#max * sparePart));
    const reserved = { descriptors: 0, purpose: this.#purpose };
    const log = this.#log && { log: this.#log };
    const reserve = new ConnectionBudget({ clock: this.#clock, descriptorsMax, reserved, ...log });
    this.#max -= descriptorsMax;
    return {
      admit: (socket, isTls) =>
        (reserve.#open === descriptorsMax && this.#tryToAdmit(socket, isTls) === undefined) ||
        reserve.admit(socket, isTls),
      onSecure: (socket, raw) => this.onSecure(socket, raw),
    };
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
      socketBytes,
      hasStream: false,
      hasCall: () => false,
      close: () => void socket.destroy(),
      onIdle: () => {
        this.#setStream(connection, false);
        this.#idleSinceMs.delete(connection);
        if (isOpen) this.#idleSinceMs.set(connection, this.#clock.nowMs());
      },
      hold: (bytes) => {
        if (!isOpen) return;
        const change = bytes - connection.heldBytes;
        connection.heldBytes = bytes;
        this.#memory.add(change);
        if (connection.hasStream) this.#streamBytes += change;
        if (change > 0) this.#shrink();
      },
      admitsStream: () => connection.hasStream || (isOpen && this.#admitsStream(connection)),
      release: () => {
        if (!isOpen) return;
        isOpen = false;
        this.#open -= 1;
        this.#setStream(connection, false);
        this.#refused.delete(connection);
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

  #setStream(connection: OpenConnection, hasStream: boolean): void {
    const change = Number(hasStream) - Number(connection.hasStream);
    connection.hasStream = hasStream;
    this.#streams += change;
    this.#streamBytes += change * (connection.socketBytes + connection.heldBytes);
  }

  #shortage(connections: number, bytes: number): Shortage | undefined {
    if (this.#open + connections > this.#max) return "file descriptors";
    return this.#callsFitTheirRoom(bytes) || this.#memory.bytes + bytes <= this.#memory.bytesMax ? undefined : "memory";
  }

  /** Whether the connections without a stream hold no more than the room that streams leave to them. */
  #callsFitTheirRoom(moreBytes = 0): boolean {
    return this.#memory.bytes + moreBytes - this.#streamBytes <= this.#callsBytes;
  }

  /** Closes connections without a call while there is a shortage. @returns the shortage that remains. */
  #makeRoom(shortageOf: () => Shortage | undefined, victims: Victims): Shortage | undefined {
    let shortage = shortageOf();
    while (shortage !== undefined && this.#closeOldest(shortage, victims)) shortage = shortageOf();
    return shortage;
  }

  /** Headers cannot be refused before they are buffered. So if they far exceed the limit, new connections close too. */
  #shrink(): void {
    const shortageOf = (): Shortage | undefined => this.#shortage(0, 0);
    if (this.#makeRoom(shortageOf, "idle") === undefined || this.#hasSpareMemory()) return;
    if (this.#makeRoom(shortageOf, "stalled") === undefined) return;
    this.#makeRoom(() => this.#shortage(0, -this.#memory.bytesMax * sparePart), "all");
  }

  #streamShortage({ socketBytes, heldBytes }: OpenConnection): Shortage | undefined {
    if (this.#streams >= Math.ceil(this.#max * (1 - sparePart))) return "file descriptors";
    const fits = this.#streamBytes + socketBytes + heldBytes + this.#callsBytes <= this.#memory.bytesMax;
    return fits || this.#hasSpareMemory() ? undefined : "memory";
  }

  #admitsStream(connection: OpenConnection): boolean {
    const shortage = this.#streamShortage(connection);
    if (shortage !== undefined) {
      this.#refused.add(connection);
      const reason = `it asks for a stream, and the rest of the ${shortage} is for short calls`;
      this.#log?.onRefused(connection.peer(), this.#streams, reason);
      return false;
    }
    this.#refused.delete(connection);
    this.#idleSinceMs.delete(connection);
    this.#setStream(connection, true);
    return true;
  }

  #closeOldest(shortage: Shortage, victims: Victims): boolean {
    for (const connection of this.#refused) {
      this.#refused.delete(connection);
      if (this.#closeWithoutCall(connection, shortage)) return true;
    }
    const latestMs = this.#clock.nowMs() - (victims === "all" ? 0 : graceMs);
    for (const [connection, sinceMs] of this.#idleSinceMs) {
      if (sinceMs > latestMs && (victims === "idle" || connection.heldBytes === 0)) return false;
      this.#idleSinceMs.delete(connection);
      if (this.#closeWithoutCall(connection, shortage)) return true;
    }
    return false;
  }

  #closeWithoutCall(connection: OpenConnection, shortage: Shortage): boolean {
    if (connection.hasCall()) return false;
    const reason = `it has no call, and the server is short of ${shortage}`;
    this.#log?.onDisconnected(connection.peer(), reason);
    connection.release();
    connection.close(reason);
    return true;
  }
}
