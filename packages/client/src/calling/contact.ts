/** What the calls and streams of a client have seen of their cluster. It sends nothing by itself. */

/**
 * - `served`: a member that has a leader has answered, for the first time or after a loss.
 * - `lost`: the connection in use has ended, or its member cannot serve.
 * - `doubt`: an answer was late, or another connection has ended.
 *
 * @internal
 */
export type ContactEvent = "served" | "lost" | "doubt";

/** @internal */
export class Contact {
  readonly listeners: Set<(event: ContactEvent) => void> = new Set();
  /** Counts the answers of members that had a leader. */
  answers = 0;
  /** True from such an answer until the next loss. */
  isServed = false;

  onServed(): void {
    this.answers += 1;
    if (!this.isServed) this.report("served");
  }

  report(event: ContactEvent): void {
    if (event !== "doubt") this.isServed = event === "served";
    for (const listener of this.listeners) listener(event);
  }
}
