import { expect, test } from "vitest";
import { BlockedMachines } from "./blocked-machines.ts";

test("a member remembers a blocked machine for an hour, until it is free or removed", () => {
  let nowMs = 0;
  const blocked = new BlockedMachines({ nowMs: () => nowMs });
  const ask = (name: string, obstacle?: string, state: "absent" | "removed" = "absent"): void =>
    blocked.onAsked({ name, peerUrls: [], start: { token: "", former: undefined, obstacle } }, { state });
  for (const name of "aabc") ask(name, "no room");
  ask("b");
  ask("c", "no room", "removed");
  expect(blocked.list()).toMatchObject([{ name: "a", reason: "no room" }]);
  for (let at = 0; at < 20; at++) ask(`m${at}`, "no room");
  expect(blocked.list()).toHaveLength(16);
  nowMs += 3_600_000;
  expect(blocked.list()).toEqual([]);
});
