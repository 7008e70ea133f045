import { once } from "node:events";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, createServer } from "node:net";
import { HostLookups } from "@quorate/platform";
import { Certificates, DnsServer } from "@quorate/platform/testing";
import { expect, onTestFinished, test } from "vitest";
import { Dialer } from "./dialer.ts";
import { ResponseSplitter } from "../streams/response-splitter.ts";

test("attempts to reach a member share one lookup of its name while DNS does not answer", async () => {
  const dns = await new DnsServer().listen();
  onTestFinished(() => dns.close());
  dns.names.set("db2.example", "dropped");
  const dialer = new Dialer({ dialTimeoutMs: 20, lookups: new HostLookups(100, () => dns.settings()) });
  for (const scheme of ["http", "https"]) {
    for (const connection of ["kept", "own", new ResponseSplitter()] as const) {
      const request = dialer.start(`${scheme}://db2.example:2380`, "GET", "/", {}, connection);
      const [error] = await once(request.end(), "error").catch((cause: unknown) => [cause]);
      expect(String(error)).toContain("lookup db2.example: DNS does not answer");
    }
  }
  expect(dns.asked).toEqual(["db2.example"]);
  dialer.close();
});

test("a request fails if the response changes to another protocol", async () => {
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.once("data", () =>
      socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\nx"),
    );
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const dialer = new Dialer({ dialTimeoutMs: 3_600_000 });
  const refusal = "the response changes to another protocol";
  for (const connection of ["kept", "own", new ResponseSplitter()] as const) {
    const request = dialer.start(url, "GET", "/", {}, connection);
    await expect(once(request.end(), "response")).rejects.toThrow(refusal);
  }
  await expect(dialer.exchange(url, "POST", "/raft", { timeoutMs: 3_600_000, repeatable: true })).rejects.toThrow(
    refusal,
  );
  dialer.close();
  server.close();
});

test("the dial after one that has timed out gets a longer timeout", async () => {
  const lookups = { forSocket: () => ({ lookup: () => undefined, whyLate: () => undefined }) };
  const dialer = new Dialer({ dialTimeoutMs: 20, lookups });
  const dial = () => dialer.start("http://slow.invalid:2380", "GET", "/", {}, new ResponseSplitter()).end();
  await expect(once(dial(), "response")).rejects.toThrow("i/o timeout");
  const second = dial().on("error", () => undefined);
  onTestFinished(() => void second.destroy());
  expect((await once(second, "socket"))[0].timeout).toBe(4000);
});

/** Returns a function that posts over one TLS connection, so that all requests but the first wait in the pool's queue. */
async function oneSecureConnection(answer) {
  const files = new Certificates();
  files.createCa("ca");
  files.certificate("good");
  const tls = files.policy("good");
  const server = createSecureServer(tls.material().server, answer);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const dialer = new Dialer({ tls, dialTimeoutMs: 60_000, connectionsMax: 1 });
  onTestFinished(() => {
    dialer.close();
    server.close().closeAllConnections();
    files.remove();
  });
  const url = `https://127.0.0.1:${server.address().port}`;
  return (onRequest) => dialer.exchange(url, "POST", "/", { timeoutMs: 60_000, repeatable: true, onRequest });
}

test("requests that have waited for a TLS connection leave no listener on it, and have no dial timeout", async () => {
  const requests = [];
  const seen = [];
  const post = await oneSecureConnection((_request, response) => {
    const { socket } = requests[seen.length];
    seen.push({ listeners: socket.listenerCount("secureConnect"), timeout: socket.timeout });
    response.end();
  });
  await Promise.all(Array.from({ length: 3 }, () => post((request) => requests.push(request))));
  expect(seen).toEqual(Array.from({ length: 3 }, () => ({ listeners: 0, timeout: 0 })));
});

test("a request that has waited for a connection is repeated if that connection turns out to be closed", async () => {
  let count = 0;
  const post = await oneSecureConnection(({ socket }, response) => {
    count += 1;
    if (count === 2) socket.destroy();
    else response.end(String(count));
  });
  expect((await Promise.all([post(), post()])).map(({ body }) => body)).toEqual(["1", "3"]);
});
