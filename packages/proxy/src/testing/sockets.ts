/** Real servers on the loopback address, for tests that start a whole proxy or gateway. */
import { Port } from "@quorate/platform";
import { once } from "node:events";
import { type AddressInfo, createServer, type Server } from "node:net";
import { onTestFinished, vi } from "vitest";

/** Lets a server listen until the test ends. Returns its `host:port`. */
export async function listening(server: Server): Promise<string> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns a `host:port` on which no server listens. */
export async function freeAddress(): Promise<string> {
  const server = createServer();
  const address = await listening(server);
  await once(server.close(), "close");
  return address;
}

/** A proxy runs until its process ends. So this closes all ports that are opened until the end of the test. */
export function closePortsAfterTest(): void {
  const open = vi.spyOn(Port.prototype, "open");
  onTestFinished(() => {
    for (const port of open.mock.contexts) (port as Port).close();
    open.mockRestore();
  });
}
