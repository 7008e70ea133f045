import { once } from "node:events";
import { createServer, Server } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { freePort } from "../../../../tests/support/ports.ts";
import { isPortFree } from "./free-port.ts";

test("a port is not free while another program listens on it, even if the system lets us bind it", async () => {
  const port = await freePort();
  expect(await isPortFree(port)).toBe(true);
  const other = createServer((socket) => socket.destroy()).listen(port, "127.0.0.1");
  onTestFinished(() => void other.close());
  await once(other, "listening");
  expect(await isPortFree(port)).toBe(false);

  // The bind succeeds, as on macOS.
  const listen = vi.spyOn(Server.prototype, "listen").mockImplementation((_address, onListening) => onListening());
  onTestFinished(() => listen.mockRestore());
  expect(await isPortFree(port)).toBe(false);
});
