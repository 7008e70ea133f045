import { MemoryPool } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { GuardLog } from "./guard-log.ts";

test("each guard names its client and its limit in the log, and repeats that only after a pause", () => {
  const clock = new VirtualClock();
  const lines = [];
  const log = new GuardLog({ clock, logger: { log: (_level, _message, fields) => lines.push(fields) } });
  const pool = new MemoryPool(1_000_000);
  log.follow(pool);
  const peer = { address: "10.0.0.1", port: 5 };
  pool.watches.add(450_000, peer);
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 100; i++) {
      pool.watches.tryAdd(1, peer);
      log.onDisconnected(peer, "too_many_pings");
      log.onRefused(peer, 50, "no files");
    }
    expect(lines.splice(0)).toEqual([
      { remote: "10.0.0.1:5", account: "watches", held: 450_000, used: 450_000, limit: 450_000 },
      { remote: "10.0.0.1:5", reason: "too_many_pings" },
      { remote: "10.0.0.1:5", "max-connections": 50, reason: "no files" },
    ]);
    clock.advanceSync(60_000);
  }
});
