import { X509Certificate } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:tls";
import { afterAll, afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { Certificates } from "../testing/index.ts";
import { connectSecurely } from "./client.ts";
import { distrustedEvent } from "./dismissal.ts";
import { RevokedConnections } from "./revoked-connections.ts";

const files = new Certificates();
afterAll(() => files.remove());
files.createCa("ca");
files.certificate("middle", { isCa: true });
files.certificate("below", { ca: "middle" });
for (const name of ["own", "stolen", "other"]) files.certificate(name);
files.revocationList("none", []);
files.revocationList("revoked", ["stolen", "middle"]);
const crlFile = files.path("in-use.crl");

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "setTimeout"] }));
afterEach(() => void vi.useRealTimers());

function setUp() {
  files.replace("in-use.crl", "none.der");
  const policy = files.policy("own", { crl: "in-use.crl" });
  const log = vi.fn();
  const { follow } = new RevokedConnections({
    crlFile,
    trustedCaFile: "",
    material: () => policy.material(),
    logger: { log },
  });
  const open = (name, material = policy.material()) => {
    const socket = Object.assign(new EventEmitter(), { destroy: vi.fn(() => socket.emit("close")) });
    follow({ socket, certificate: new X509Certificate(files.read(`${name}.pem`)), material, isDialled: false });
    return socket;
  };
  return { policy: { ...policy, follow }, open, log };
}

function closedAfterWait(...sockets) {
  vi.advanceTimersByTime(1250);
  return sockets.map(({ destroy }) => destroy.mock.calls.length);
}

test("a new revocation list closes each connection of its certificate once, and logs one line", () => {
  const { open, log } = setUp();
  const sockets = ["stolen", "other", "stolen"].map((name) => open(name));
  expect(closedAfterWait(...sockets)).toEqual([0, 0, 0]);
  files.replace("in-use.crl", "revoked.der");
  vi.advanceTimersByTime(250);
  files.replace("in-use.crl", "revoked.pem");
  expect(closedAfterWait(...sockets)).toEqual([1, 0, 1]);
  expect(log).toHaveBeenCalledOnce();
});

test.each([
  ["missing", () => rmSync(crlFile)],
  ["empty", () => writeFileSync(crlFile, "")],
  ["half written in DER", () => writeFileSync(crlFile, readFileSync(files.path("revoked.der")).subarray(0, -10))],
  ["half written in PEM", () => writeFileSync(crlFile, files.read("revoked.pem").slice(0, -40))],
])("a revocation list that is %s closes no connection until it is complete", (_, damage) => {
  const { open } = setUp();
  const sockets = ["stolen", "other"].map((name) => open(name));
  damage();
  expect(closedAfterWait(...sockets)).toEqual([0, 0]);
  files.replace("in-use.crl", "revoked.der");
  expect(closedAfterWait(...sockets)).toEqual([1, 0]);
});

test("a connection is closed if its certificate was revoked during its handshake", () => {
  const { policy, open } = setUp();
  const before = policy.material();
  open("other");
  files.replace("in-use.crl", "revoked.der");
  vi.advanceTimersByTime(250);
  expect(closedAfterWait(open("stolen", before), open("other", before))).toEqual([1, 0]);
});

test("the revocation list is polled only while connections are open", () => {
  const { open } = setUp();
  open("other").destroy();
  vi.advanceTimersByTime(250);
  expect(vi.getTimerCount()).toBe(0);
  const socket = open("stolen");
  files.replace("in-use.crl", "revoked.der");
  expect(closedAfterWait(socket)).toEqual([1]);
});

test("an outgoing connection is dismissed when the intermediate CA of the server is revoked", async () => {
  const server = createServer({
    cert: files.read("below.pem") + files.read("middle.pem"),
    key: files.read("below.key"),
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const socket = connectSecurely(setUp().policy, { host: "127.0.0.1", port: server.address().port });
  onTestFinished(() => void socket.destroy());
  await once(socket, "secureConnect");
  const onDistrusted = vi.fn();
  socket.on(distrustedEvent, onDistrusted);
  files.replace("in-use.crl", "revoked.der");
  vi.advanceTimersByTime(250);
  expect(onDistrusted).toHaveBeenCalledOnce();
});
