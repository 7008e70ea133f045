import { errorText, type Clock, hexId, type Logger, type MemberId } from "@quorate/base";

/** Two in each direction. */
const streamsPerPeer = 4;

/**
 * Whether a peer can be reached, by etcd's rules. Each peer has one record. Its streams, posts and snapshots share it.
 *
 * ```
 * inactive --(stream opened, dial or post succeeded)--> active since now
 * active   --(write, dial, read or post failed)-------> inactive
 * ```
 *
 * Unlike in etcd, a failed post does not count while all streams are open. No later event would make the peer active again.
 */
export class PeerActivity {
  /** Why the last stream could not be dialled. Undefined if the peer has answered, or if its port is closed. */
  dialError: string | undefined;
  /** Called whenever a stream has opened in either direction, or a post has succeeded. */
  onReached: (() => void) | undefined;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #peerId: MemberId;
  #sinceMs = 0;
  #openStreams = 0;

  constructor(clock: Clock, logger: Logger, peerId: MemberId) {
    this.#clock = clock;
    this.#logger = logger;
    this.#peerId = peerId;
  }

  /** Returns when the peer became active, by `Clock.nowMs`. 0 if it is inactive. */
  sinceMs(): number {
    return this.#sinceMs;
  }

  activate(): void {
    this.onReached?.();
    if (this.#sinceMs !== 0) return;
    // 0 would mean "inactive", but a clock may start at 0.
    this.#sinceMs = Math.max(this.#clock.nowMs(), Number.MIN_VALUE);
    this.#logger.log("info", "peer became active", { "peer-id": hexId(this.#peerId) });
  }

  onStreamOpened(): void {
    this.#openStreams += 1;
    this.activate();
  }

  onStreamClosed(): void {
    this.#openStreams -= 1;
  }

  /** Called for a message or a snapshot. */
  onPostFailed(action: string, cause: unknown): void {
    if (this.#openStreams < streamsPerPeer) this.deactivate(action, cause);
  }

  /** @param action what failed, for the log. */
  deactivate(action: string, cause: unknown): void {
    if (this.#sinceMs === 0) return;
    this.#sinceMs = 0;
    this.#logger.log("warn", "lost contact with a peer", {
      "peer-id": hexId(this.#peerId),
      error: `${action}: ${errorText(cause)}`,
    });
  }
}
