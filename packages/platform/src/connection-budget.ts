import type { Socket } from "node:net";
import type { CallPeer } from "@quorate/base";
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

/** Refuses connections of clients before they use up the file descriptors of the process. */
export class ConnectionBudget {
  readonly #max: number;
  readonly #onRefused: (max: number, peer: CallPeer) => void;
  #open = 0;

  /**
   * @param onRefused called for each refused connection.
   * @param descriptorsMax the limit of the process. By default, the one of the operating system.
   * @param reserved number of descriptors that clients cannot use. By default, what a member needs.
   * @throws Error if the limit is too low for any connection.
   */
  constructor(
    onRefused: (max: number, peer: CallPeer) => void,
    descriptorsMax: number | undefined = descriptorLimit(),
    reserved: number = reservedDescriptors - reservedForPeers + peerConnectionsMax(descriptorsMax),
  ) {
    const max = (descriptorsMax ?? Number.POSITIVE_INFINITY) - reserved;
    if (max <= 0) {
      throw new Error(
        `this process may open only ${descriptorsMax} files, but it needs more than ${reserved}; ` +
          "set a higher limit, for example with `ulimit -n 65536`",
      );
    }
    this.#max = max;
    this.#onRefused = onRefused;
  }

  /** Counts a connection until it closes. Destroys it if there are too many. @returns whether it may be used. */
  admit(socket: Socket): boolean {
    if (this.#open >= this.#max) {
      this.#onRefused(this.#max, peerOfSocket(socket));
      socket.destroy();
      return false;
    }
    this.#open += 1;
    socket.once("close", () => {
      this.#open -= 1;
    });
    return true;
  }
}
