import type { Clock } from "@quorate/base";
import type { JoinerInfo, JoinerStatus } from "../../peer-rpc/rejoin-messages.ts";
import { callersMax } from "../../peer-rpc/reports.ts";

/** How long a blocked machine stays listed. A machine that a supervisor restarts asks again much sooner. */
const rememberedMs = 3_600_000;
const textMax = 1000;

/** Remembers the machines that stop instead of joining. One that is no member would leave no other trace for doctor. */
export class BlockedMachines {
  readonly #clock: Pick<Clock, "nowMs">;
  #all: readonly { readonly name: string; readonly reason: string; readonly atMs: number }[] = [];

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  onAsked(joiner: JoinerInfo, { state }: Pick<JoinerStatus, "state">): void {
    const name = joiner.name.slice(0, textMax);
    const reason = joiner.start?.obstacle?.slice(0, textMax);
    this.#all = this.#all.filter((one) => one.name !== name);
    // A machine that an operator has removed would stay out anyway.
    if (reason === undefined || state === "removed") return;
    this.#all = [...this.#all, { name, reason, atMs: this.#clock.nowMs() }].slice(-callersMax);
  }

  list(): readonly { readonly name: string; readonly reason: string }[] {
    return this.#all.filter(({ atMs }) => this.#clock.nowMs() - atMs < rememberedMs);
  }
}
