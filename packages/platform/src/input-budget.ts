import type { Socket } from "node:net";
import type { Clock } from "@quorate/base";
import { disconnect } from "./disconnect.ts";

/** After this time, the member runs its own turn before it processes more requests. */
const budgetMs = 3;
/** The size of the first part of received data. Each following part is twice as large, up to the maximum. */
const firstPartBytes = 1024;
const partBytesMax = 8 * 1024;
/**
 * Over TLS, Node reports each write as done only in a later round of its event loop. A client may have read the response and
 * sent its next request by then. It would look like a client that does not read, and lose its connection. So received data
 * waits for open writes, for at most this many rounds.
 */
const writeRoundsMax = 4;

/**
 * Tells whether Node's HTTP server accepts no more requests of a connection, because the client has not read much of its
 * output. If the server got more data nevertheless, an assertion would fail and end the process. So a client that sends many
 * requests without reading the responses loses its connection. Members send one request at a time.
 */
const isStopped = (socket: Socket): boolean => (socket as Socket & { readonly _paused?: boolean })._paused === true;

/**
 * Limits the time for received requests between two turns of the member.
 *
 * Node reads up to 2 MiB from a connection before anything else runs. This can contain a hundred thousand requests. So
 * the HTTP server gets the data in parts, and the rest of them in later turns if the time is over.
 */
export class InputBudget {
  readonly #clock: Clock;
  #startedMs = 0;
  #isRunning = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Call this when the HTTP server has just got the connection.
   *
   * @param isUploading tells whether a large body is arriving. It is not divided, because the server copies each part
   * into a buffer of its own.
   */
  limit(socket: Socket, isUploading?: () => boolean): void {
    const [parse] = socket.listeners("data") as ((data: Buffer) => void)[];
    if (parse === undefined) return;
    socket.off("data", parse);
    const waiting: Buffer[] = [];
    let isResting = false;
    const nextTurn = (go: () => void): void => this.#clock.nextTurn(go);
    const afterWrites = (go: () => void, rounds = writeRoundsMax): void => {
      if (rounds === 0 || socket.writableLength === 0) go();
      else setImmediate(afterWrites, go, rounds - 1);
    };
    const rest = (until: (go: () => void) => void): void => {
      isResting = true;
      socket.pause();
      until(() => {
        isResting = false;
        handle();
        if (!isResting && !isStopped(socket)) socket.resume();
      });
    };
    const handle = (): void => {
      let size = firstPartBytes;
      let isLate = false;
      for (let isFirst = true; waiting.length > 0 && !socket.destroyed; isFirst = false) {
        if (isStopped(socket)) {
          disconnect(socket, "pipelined requests while the client does not read");
          return;
        }
        isLate = this.#isLate();
        if (isLate && !isFirst) break;
        const data = waiting[0] as Buffer;
        if (isUploading?.() === true) size = data.length;
        parse(data.subarray(0, size));
        if (data.length > size) waiting[0] = data.subarray(size);
        else waiting.shift();
        size = Math.min(2 * size, partBytesMax);
      }
      if (isLate && !socket.destroyed) rest(nextTurn);
    };
    socket.on("data", (data: Buffer) => {
      waiting.push(data);
      // Node may have resumed the socket, because it wants the body of a request.
      if (isResting) socket.pause();
      else if (socket.writableLength > 0) rest(afterWrites);
      else handle();
    });
  }

  /** Returns true if the time is over, and lets the member run its own turn first. */
  #isLate(): boolean {
    const nowMs = this.#clock.nowMs();
    if (!this.#isRunning) {
      this.#isRunning = true;
      this.#startedMs = nowMs;
      this.#clock.nextTurn(() => {
        this.#isRunning = false;
      });
    } else if (nowMs - this.#startedMs > budgetMs) {
      this.#clock.turnNow?.();
      return true;
    }
    return false;
  }
}
