/**
 * We use private parts of Node, and most of that code does nothing if its part is missing. Each test here fails without
 * one part. `input-budget.test.ts` does the same for `_paused`.
 */
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { connect as connectPlain, createServer, Socket } from "node:net";
import { connect } from "node:tls";
import { silentLogger } from "@quorate/base";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { ignoreRest } from "./one-by-one.ts";
import { Certificates } from "./testing/index.ts";
import { TlsGate } from "./tls/gate.ts";
import { OpenHandshakes } from "./tls/open-handshakes.ts";

const files = new Certificates();
afterAll(() => files.remove());
for (const name of ["ca", "other-ca"]) files.createCa(name);
files.certificate("own");
files.certificate("stranger", { ca: "other-ca" });

async function listen(server) {
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { host: "127.0.0.1", port: server.address().port };
}

/** Opens a port that asks for a certificate. It greets each client, and returns what that client sends. */
async function openGate() {
  const [accepted, secured] = [[], []];
  const gate = new TlsGate({
    policy: { ...files.policy("own", { ca: "ca" }), requireClientCertificate: true },
    logger: silentLogger,
    endpoint: "client",
    protocols: ["http/1.1"],
    onSecure(socket, raw) {
      secured.push(raw);
      socket.write("welcome");
      socket.pipe(socket);
    },
  });
  const address = await listen(
    createServer((socket) => {
      accepted.push(socket);
      gate.accept(socket);
    }),
  );
  const dial = async (name) => {
    const [ca, cert, key] = ["ca.pem", `${name}.pem`, `${name}.key`].map((file) => files.read(file));
    const client = connect({ ...address, ca, cert, key });
    onTestFinished(() => void client.destroy());
    await Promise.race([once(client, "data"), once(client, "close")]);
    return client;
  };
  return { accepted, secured, dial };
}

test("a TLS port shows the certificate that it has put into Node's _sharedCreds", async () => {
  const client = await (await openGate()).dial("own");
  expect(client.getPeerCertificate().subject.CN).toBe("own");
});

test("a TLS port finds the TCP socket of a client in Node's _parent", async () => {
  const { accepted, secured, dial } = await openGate();
  await dial("own");
  expect(secured.map((raw) => accepted.indexOf(raw))).toEqual([0]);
});

test("a TLS port sends the alert for the result of Node's ssl.verifyError", async () => {
  await expect((await openGate()).dial("stranger")).rejects.toThrow("alert unknown ca");
});

test("a handshake that waits for its turn reads nothing below TLS after Node's _handle.readStop", async () => {
  const { accepted, dial } = await openGate();
  const client = await dial("own");
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const handshakes = new OpenHandshakes();
  for (const socket of [...Array.from({ length: 100 }, () => new Socket()), accepted[0]]) handshakes.add(socket);
  const { bytesRead } = accepted[0];
  client.write("waits");
  // The whole handshake of another client gives these bytes the time to arrive.
  await dial("own");
  expect(accepted[0].bytesRead).toBe(bytesRead);
  handshakes.remove(accepted[0]);
  expect(String(await once(client, "data"))).toBe("waits");
});

test("a closed connection creates no more requests after Node's parser.onIncoming is replaced", async () => {
  let requests = 0;
  const server = createHttpServer(({ socket }) => {
    requests += 1;
    socket.destroy();
    ignoreRest(socket);
  });
  const client = connectPlain(await listen(server)).on("error", () => undefined);
  client.resume().write("GET / HTTP/1.1\r\nHost: a\r\n\r\n".repeat(100));
  await new Promise((resolve) => client.once("close", resolve));
  expect(requests).toBe(1);
});
