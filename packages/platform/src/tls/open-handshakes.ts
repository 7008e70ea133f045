import type { Socket } from "node:net";

/** Each message of a handshake can take some milliseconds of CPU time. */
const readingMax = 4;
const sliceMs = 1;

/** The part of Node's internal connection that pauses reading below TLS. Node has no public method for this. */
interface Handle {
  readStart(): void;
  readStop(): void;
}

const handleOf = (socket: Socket): Handle | undefined =>
  (socket as { readonly _handle?: Handle | null })._handle ?? undefined;

/**
 * Lets only a few open TLS handshakes read at a time. If there are more, they read in round robin.
 *
 * Clients can make their second message the expensive one, and thousands of them can send it at the same moment.
 */
export class OpenHandshakes {
  readonly #reading: Set<Socket> = new Set();
  /** Paused connections. The first one reads next. */
  readonly #paused: Set<Socket> = new Set();
  #isScheduled = false;

  /** Adds a connection whose handshake has started. It is removed when it closes. */
  add(socket: Socket): void {
    if (socket.destroyed) return;
    socket.once("close", () => this.remove(socket));
    if (this.#reading.size < readingMax) {
      this.#reading.add(socket);
      return;
    }
    this.#pause(socket);
    this.#rotateLater();
  }

  /** Call this when the handshake is complete. */
  remove(socket: Socket): void {
    this.#reading.delete(socket);
    if (this.#paused.delete(socket)) handleOf(socket)?.readStart();
  }

  #pause(socket: Socket): void {
    handleOf(socket)?.readStop();
    this.#paused.add(socket);
  }

  #rotateLater(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // A timer of `Clock` could fire between two socket events. Then all handshakes could continue in one turn.
    setTimeout(() => this.#rotate(), sliceMs).unref();
  }

  #rotate(): void {
    this.#isScheduled = false;
    for (const socket of this.#reading) this.#pause(socket);
    this.#reading.clear();
    for (const socket of this.#paused) {
      if (this.#reading.size === readingMax) {
        this.#rotateLater();
        return;
      }
      this.#paused.delete(socket);
      this.#reading.add(socket);
      handleOf(socket)?.readStart();
    }
  }
}
