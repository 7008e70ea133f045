import { X509Certificate } from "node:crypto";
import { EventEmitter } from "node:events";
import { VirtualClock } from "@quorate/base/testing";
import { Certificates } from "@quorate/platform/testing";
import { expect, onTestFinished, test } from "vitest";
import { ClientCertificates } from "./client-certificates.ts";

test("a client's certificate counts while it is connected, and for an hour afterwards unless it was renewed", async () => {
  const files = new Certificates();
  onTestFinished(() => files.remove());
  files.createCa("ca", 400);
  const clock = new VirtualClock({ startWallMs: Date.now() });
  const clients = new ClientCertificates(clock);
  const connect = (commonName, days, ageDays) => {
    files.certificate("own", { commonName, days, ageDays });
    const socket = Object.assign(new EventEmitter(), { remoteAddress: "::ffff:10.0.0.7" });
    clients.follow({ socket, certificate: new X509Certificate(files.read("own.pem")) });
    return () => socket.emit("close");
  };
  const soon = () => clients.list(true).map(({ user }) => user);
  connect("daily", 1, 0);
  const closeVault = connect("vault", 5, 360);
  connect("job", 3, 360)();
  expect([soon(), clients.list(false)]).toMatchObject([["job", "vault"], [{ user: "daily", address: "10.0.0.7" }]]);
  connect("vault", 365, 0);
  expect(soon()).toEqual(["job", "vault"]);
  closeVault();
  expect(soon()).toEqual(["job"]);
  await clock.advance(3_600_000);
  expect(soon()).toEqual([]);
  await clock.advance(19 * 3_600_000);
  expect(soon()).toEqual(["daily"]);
});
