import { once } from "node:events";
import { Duplex, PassThrough } from "node:stream";
import { connect, createServer, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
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

test.each([
  ["ETIMEDOUT", "end"],
  ["EHOSTUNREACH", "write"],
])("after %s of its server, a client gets a FIN, and its next %s closes the connection", async (code, step) => {
  const listener = createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
  await once(listener, "listening");
  const client = connect({ port: listener.address().port, host: "127.0.0.1", allowHalfOpen: true }).resume();
  onTestFinished(() => void client.destroy());
  const [accepted] = await once(listener, "connection");
  listener.close();
  const server = new PassThrough();
  forwardBytes(accepted, server);
  server.destroy(Object.assign(new Error(code), { code }));
  await once(client, "end");
  if (step === "end") client.end();
  else client.write("request");
  expect(await once(accepted, "close")).toEqual([false]);
});
