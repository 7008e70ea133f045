import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, test, vi } from "vitest";
import { Dialer } from "./dialer.ts";
import { ResponseSplitter } from "../streams/response-splitter.ts";

vi.mock("node:dns/promises", { spy: true });

test("attempts to reach a member share one lookup of its name while DNS does not answer", async () => {
  vi.mocked(lookup).mockReturnValue(new Promise(() => undefined));
  const dialer = new Dialer({ dialTimeoutMs: 20 });
  for (const scheme of ["http", "https"]) {
    for (const connection of ["kept", "own", new ResponseSplitter()] as const) {
      const request = dialer.start(`${scheme}://db2.example:2380`, "GET", "/", {}, connection);
      const [error] = await once(request.end(), "error").catch((cause: unknown) => [cause]);
      expect(String(error)).toContain("i/o timeout");
    }
  }
  expect(lookup).toHaveBeenCalledTimes(1);
  dialer.close();
});

test("a request fails if the response changes to another protocol (N10)", async () => {
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.once("data", () =>
      socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\nx"),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const dialer = new Dialer({ dialTimeoutMs: 1000 });
  const refusal = "the response changes to another protocol";
  for (const connection of ["kept", "own", new ResponseSplitter()] as const) {
    const request = dialer.start(url, "GET", "/", {}, connection);
    await expect(once(request.end(), "response")).rejects.toThrow(refusal);
  }
  await expect(dialer.exchange(url, "POST", "/raft", { timeoutMs: 300, repeatable: true })).rejects.toThrow(refusal);
  dialer.close();
  server.close();
}, 3000);
