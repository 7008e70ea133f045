import { TaskGroup } from "@quorate/base";
import type { Member } from "@quorate/member";
import { type OpenStreams, silentTimeoutsMax } from "../calls/open-streams.ts";
import type { ClientListeners } from "./client-listeners.ts";

/** A client has this time to read the end of its streams, and to disconnect. */
const leaveMs = 500;

interface StallDrainParts {
  readonly listeners: Pick<ClientListeners, "grpc" | "pause" | "resume">;
  readonly streams: Pick<OpenStreams, "endSilentWatches" | "moveWatches" | "sendAway" | "watchingPeers">;
}

/**
 * Sends the clients of a member with a hung disk away (ADR 21). Their open calls would wait for that disk, so their
 * connections are cut, except while they carry a watch that stays.
 */
export class StallDrain {
  readonly #member: Pick<Member, "clock" | "options">;
  readonly #parts: StallDrainParts;
  #tasks: TaskGroup | undefined;
  #isStopped = false;

  constructor(member: Pick<Member, "clock" | "options">, parts: StallDrainParts) {
    this.#member = member;
    this.#parts = parts;
  }

  /** @returns a function that lets the member serve again. */
  begin(explanation: string): () => void {
    const { clock, options } = this.#member;
    const { listeners, streams } = this.#parts;
    const tasks = new TaskGroup(clock);
    this.#tasks = tasks;
    if (this.#isStopped) tasks.stop();
    const sweep = (): Promise<void> => {
      listeners.grpc.cutDismissed(streams.watchingPeers());
      // A client can open a watch until it has read the GOAWAY, and can cancel one that has kept its stream here.
      return streams.moveWatches(explanation);
    };
    listeners.pause();
    tasks.spawn(streams.sendAway(explanation).then(() => tasks.repeat(leaveMs, sweep)));
    // A watch with `hasleader` that cannot resume outlasts a slow fsync, but must not stay silent for ever.
    tasks.every(silentTimeoutsMax * options.electionMs, () => streams.endSilentWatches(explanation));
    return () => {
      tasks.stop();
      listeners.resume();
    };
  }

  /** Call this when the listeners close. */
  stop(): void {
    this.#isStopped = true;
    this.#tasks?.stop();
  }
}
