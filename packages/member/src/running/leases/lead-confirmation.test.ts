import { expect, test } from "vitest";
import { LeadConfirmation } from "./lead-confirmation.ts";

test.for([300, 5000])(
  "a leader's confirmation counts from its question, although the answer takes %i ms",
  async (delayMs) => {
    let nowMs = 100;
    const context = {
      clock: { nowMs: () => nowMs },
      options: { electionMs: 1000 },
      scheduler: { waiters: { start: (resume) => resume() } },
    };
    const confirmation = new LeadConfirmation(context, { confirmLeader: async () => void (nowMs += delayMs) });
    await confirmation.next();
    expect([confirmation.covers(599), confirmation.covers(600)]).toEqual([true, false]);
  },
);
