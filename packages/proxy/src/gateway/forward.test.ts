import { Duplex } from "node:stream";
import type { Socket } from "node:net";
import { expect, test } from "vitest";
import { forwardBytes } from "./forward.ts";

const chunk = Buffer.alloc(64 * 1024);

/** A connection that always has more to read, and whose receiver takes nothing. */
class StuckConnection extends Duplex {
  readBytes = 0;

  override _read(): void {
    this.readBytes += chunk.length;
    this.push(chunk);
  }

  override _write(): void {
    // The callback is never called.
  }
}

test("a receiver that reads nothing stops the sender", async () => {
  const sender = new StuckConnection();
  const receiver = new StuckConnection();
  forwardBytes(sender as unknown as Socket, receiver as unknown as Socket);
  for (let turn = 0; turn < 1000; turn++) await new Promise((resolve) => setImmediate(resolve));
  expect(sender.readBytes).toBeGreaterThan(0);
  expect(sender.readBytes).toBeLessThanOrEqual(4 * chunk.length);
});
