/** Redirects the clients of a member with a hung disk, if the other members can serve them. */
import { halvesOf, hasQuorum, hungDiskAdvice, type MemberHealth } from "@quorate/api";
import { type Disk, errorText, type Logger } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { StallDetector } from "../disk/stall-detector.ts";
import type { StatusMonitor } from "./monitor.ts";
import { reportMs } from "./peer-records.ts";

/** Tells whether the voters with working disks are a quorum. Otherwise a client gains nothing from another member. */
export function othersCanServe(
  members: readonly Pick<MemberHealth, "role" | "half" | "state" | "isDiskSlow">[],
): boolean {
  return hasQuorum(
    halvesOf(members).map((half) =>
      half.map(({ state, isDiskSlow }) => ({
        zone: "",
        isHealthy: !isDiskSlow && (state === "healthy" || state === "catching-up"),
      })),
    ),
  );
}

export interface StallParts {
  readonly detector: StallDetector;
  readonly disk: Pick<Disk, "oldestOperation">;
  readonly status: Pick<StatusMonitor, "reportDisk" | "knownCommit">;
  readonly logger: Logger;
  /** Sends the clients to other members, and accepts no new ones until the returned function is called. */
  turnClientsAway(explanation: string): () => void;
}

export class StallHandler {
  readonly #member: Member;
  readonly #parts: StallParts;
  #isStalled = false;
  #nextReportMs = 0;
  #serveAgain: (() => void) | undefined;

  constructor(member: Member, parts: StallParts) {
    this.#member = member;
    this.#parts = parts;
  }

  /** Why this member serves no clients. Undefined if its disk does not keep it from that. */
  get refusal(): string | undefined {
    const { state } = this.#parts.detector;
    if (this.#serveAgain === undefined || state.kind !== "stalled") return undefined;
    return `this member serves no clients, because ${state.reason}`;
  }

  onTick(): void {
    const { clock, applied, lastIndex } = this.#member;
    const { detector, disk, status, logger } = this.#parts;
    const atMs = clock.nowMs();
    detector.add({ oldest: disk.oldestOperation?.(), applied, known: Math.max(lastIndex, status.knownCommit) });
    const { state } = detector;
    if (this.#isStalled !== (state.kind === "stalled")) {
      this.#isStalled = !this.#isStalled;
      if (state.kind === "stalled")
        logger.log("error", "the disk hangs", { error: state.reason, advice: hungDiskAdvice });
      else logger.log("info", "the disk works again");
      this.#setServing(true);
    } else if (!this.#isStalled || atMs < this.#nextReportMs) return;
    this.#nextReportMs = atMs + reportMs;
    status.reportDisk().then(
      (members) => this.#setServing(!othersCanServe(members)),
      (error: unknown) => logger.log("warn", "asking the other members failed", { error: errorText(error) }),
    );
  }

  #setServing(shouldServe: boolean): void {
    const { detector, logger } = this.#parts;
    const { state } = detector;
    if (shouldServe || state.kind !== "stalled") {
      if (this.#serveAgain !== undefined) logger.log("info", "serving clients again");
      this.#serveAgain?.();
      this.#serveAgain = undefined;
    } else if (this.#serveAgain === undefined) {
      logger.log("warn", "sending clients to the other members, because the disk hangs");
      const explanation = `This member serves no clients, because ${state.reason}. Use another member.`;
      this.#serveAgain = this.#parts.turnClientsAway(explanation);
    }
  }
}
