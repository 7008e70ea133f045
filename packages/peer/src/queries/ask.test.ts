import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createTcpServer } from "node:net";
import { silentLogger } from "@quorate/base";
import { TlsGate } from "@quorate/platform";
import { Certificates } from "@quorate/platform/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { Dialer } from "../dialing/dialer.ts";
import { askAt, keptConnections } from "./ask.ts";

/** Its answer is the port of the caller, which names the connection. */
async function serve() {
  const server = createServer(({ url, socket }, response) => url === "/" && response.end(String(socket.remotePort)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  const kept = keptConnections({});
  const close = () => server.close().closeAllConnections();
  onTestFinished(close);
  const ask = (options, path = "/") => askAt(url, { path }, { timeoutMs: 30_000, kept, ...options });
  return { server, close, ask, connection: async (options) => (await ask(options)).value.body };
}

test("questions share a connection, unless they ask for a new one or it is old", async () => {
  const { connection } = await serve();
  const first = await connection();
  expect(await connection({ kept: undefined })).not.toBe(first);
  const now = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 21_000);
  onTestFinished(() => now.mockRestore());
  expect(await connection()).toBe(first);
  expect(await connection()).not.toBe(first);
});

test("a kept connection hides neither silence nor a closed port, and its end costs no answer", async () => {
  const { server, close, ask } = await serve();
  await ask();
  const late = { kind: "unknown", why: "did not answer within 0.1 s", isOpen: true, isLate: true };
  expect(await ask({ timeoutMs: 100 }, "/never")).toEqual(late);
  await ask();
  server.closeAllConnections();
  expect((await ask()).kind).toBe("answer");
  close();
  expect(await ask()).toEqual({ kind: "closed" });
});

test("a question that has waited for a kept connection knows that the port is open if the answer is broken", async () => {
  const { server, ask } = await serve();
  server.on("request", ({ url, socket }) => url === "/broken" && socket.end("no HTTP"));
  const kept = new Dialer({ dialTimeoutMs: 0, connectionsMax: 1 });
  const [, broken] = await Promise.all([ask({ kept }), ask({ kept }, "/broken")]);
  expect(broken).toMatchObject({ kind: "unknown", isOpen: true });
});

test("a question with a deadline of 50 days waits for its answer", async () => {
  const { server, ask } = await serve();
  server.on("request", (_, response) => setTimeout(() => response.end(), 10));
  expect((await ask({ timeoutMs: 50 * 24 * 3_600_000 }, "/slow")).kind).toBe("answer");
});

test.each([
  ["a certificate without the caller's address", { names: "IP:10.0.0.9" }, {}, "hang-up"],
  ["a list of allowed names without the server's", {}, { allowedCommonNames: ["other"] }, "distrust"],
  ["a good certificate, and a response that breaks off", {}, {}, undefined],
])("a question with %s tells whether TLS may be the cause of its failure", async (_, content, settings, tlsFault) => {
  const files = new Certificates();
  onTestFinished(() => files.remove());
  files.createCa("ca");
  files.certificate("server");
  files.certificate("caller", content);
  const gate = new TlsGate({
    policy: files.policy("server"),
    logger: silentLogger,
    endpoint: "peer",
    protocols: ["http/1.1"],
    onSecure: (socket) => socket.once("data", () => socket.end("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n")),
  });
  const server = createTcpServer((socket) => gate.accept(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const options = { timeoutMs: 30_000, tls: files.policy("caller", settings) };
  const result = await askAt(`https://127.0.0.1:${server.address().port}`, { path: "/" }, options);
  expect(result).toMatchObject({ kind: "unknown", isLate: false, tlsFault });
});
