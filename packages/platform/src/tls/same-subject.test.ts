import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect, createServer } from "node:tls";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { Certificates } from "../testing/certificates.ts";
import { alertFor, alerts, dialFailure, handshakeFailure } from "./handshake-errors.ts";
import { looksSelfSigned } from "./same-subject.ts";

const files = new Certificates();
afterAll(() => files.remove());
files.createCa("ca");
files.certificate("twin", { commonName: "ca" });
files.certificate("other");

test("only a certificate with the subject of its CA looks self-signed", () => {
  const read = (name) => new X509Certificate(files.read(`${name}.pem`));
  expect(["twin", "other", "ca"].filter((name) => looksSelfSigned(read(name), read("ca")))).toEqual(["twin"]);
});

test("both ends of a connection name the cause if a certificate has the subject of its CA", async () => {
  const server = createServer({ cert: files.read("twin.pem"), key: files.read("twin.key") }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const [error] = await once(connect(server.address().port, "127.0.0.1", { ca: files.read("ca.pem") }), "error");
  for (const text of [dialFailure(error, "https://h"), handshakeFailure(error, error.code).text]) {
    expect(text).toContain("same subject as its CA");
    expect(text).not.toMatch(/unknown authority|system-ca/);
  }
  expect(alertFor(error.code)).toBe(alerts.unknownAuthority);
});
