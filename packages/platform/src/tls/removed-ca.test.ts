import { X509Certificate } from "node:crypto";
import { EventEmitter } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { Certificates } from "../testing/index.ts";
import { leadsToCa } from "./removed-ca.ts";
import { RevokedConnections } from "./revoked-connections.ts";

const files = new Certificates();
afterAll(() => files.remove());
for (const name of ["ca", "old"]) files.createCa(name);
files.renewCa("renewed");
files.certificate("namesake", { ca: "namesake", commonName: "ca", isCa: true });
files.certificate("upper", { isCa: true });
files.certificate("lower", { ca: "upper", isCa: true });
files.certificate("deep", { ca: "lower" });
for (const name of ["own", "staying"]) files.certificate(name, { namesCaSerial: name === "staying" });
files.certificate("forged", { ca: "staying" });
files.certificate("leaving", { ca: "old" });

const pem = (name) => files.read(`${name}.pem`);
const parse = (names) => names.split(" ").map((name) => new X509Certificate(pem(name)));

test.each([
  ["staying", "old ca", true],
  ["staying", "old", false],
  ["staying", "renewed", true],
  ["staying", "namesake", false],
  ["staying", "staying", true],
  ["leaving old", "ca", false],
  ["leaving ca upper", "ca", false],
  ["deep lower upper", "ca", true],
  ["deep upper ca lower", "renewed", true],
  ["deep lower", "upper", true],
  ["deep", "lower", true],
  ["deep lower", "ca", false],
  ["deep lower upper ca", "old", false],
  ["forged staying", "ca", false],
])("the chain %j leads to one of the CAs %j: %s", (chain, cas, expected) => {
  expect(leadsToCa(parse(chain), parse(cas))).toBe(expected);
});

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "setTimeout"] }));
afterEach(() => void vi.useRealTimers());

const trustedCaFile = files.path("trusted.pem");
const write = (...texts) => writeFileSync(trustedCaFile, texts.join(""));

function setUp() {
  write(pem("ca"), pem("old"));
  for (const end of ["pem", "key"]) files.replace(`in-use.${end}`, `own.${end}`);
  const policy = files.policy("in-use", { ca: "trusted" });
  const material = () => policy.material();
  const log = vi.fn();
  const { follow } = new RevokedConnections({ crlFile: "", trustedCaFile, material, logger: { log } });
  const open = (name, begunWith = material()) => {
    const socket = Object.assign(new EventEmitter(), { destroy: vi.fn(() => socket.emit("close")) });
    follow({ socket, certificate: parse(name)[0], material: begunWith, isDialled: false });
    return socket;
  };
  return { material, open, log, sockets: [open("staying"), open("leaving")] };
}

function closedAfterWait(sockets) {
  vi.advanceTimersByTime(3500);
  return sockets.map(({ destroy }) => destroy.mock.calls.length);
}

test("the removal of a CA closes each of its connections once, also a second time, and logs one line each time", () => {
  const { open, log } = setUp();
  for (const round of [1, 2]) {
    write(pem("old"), pem("ca"));
    const sockets = [open("staying"), ...Array.from({ length: 40 }, () => open("leaving"))];
    expect(closedAfterWait(sockets)).not.toContain(1);
    write(pem("renewed"), "# The old CA is gone.");
    expect(closedAfterWait(sockets)).toEqual(sockets.map((_, i) => Math.min(i, 1)));
    expect(log).toHaveBeenCalledTimes(round);
  }
});

test.each([
  ["missing", () => rmSync(trustedCaFile)],
  ["empty", () => write("")],
  ["cut in its first certificate", () => write(pem("ca").slice(0, 200))],
  ...[1, 9, 20, 200, -4].map((end) => [
    `cut at character ${end} of its second certificate`,
    () => write(pem("ca"), pem("old").slice(0, end)),
  ]),
])("a file of CAs that is %s closes no connection until it is complete", (_, damage) => {
  const { sockets } = setUp();
  damage();
  expect(closedAfterWait(sockets)).toEqual([0, 0]);
  write(pem("ca"));
  expect(closedAfterWait(sockets)).toEqual([0, 1]);
});

test("a file of CAs closes no connection while its writer pauses between two certificates", () => {
  const { sockets } = setUp();
  write(pem("ca"));
  vi.advanceTimersByTime(1900);
  write(pem("ca"), pem("old"));
  expect(closedAfterWait(sockets)).toEqual([0, 0]);
});

test("a connection is closed if its CA was removed during its handshake", () => {
  const { material, open, sockets } = setUp();
  const before = material();
  write(pem("ca"));
  closedAfterWait(sockets);
  expect(closedAfterWait([open("staying", before), open("leaving", before)])).toEqual([0, 1]);
});

test("the removal of a CA closes connections as soon as the other TLS files can be used again", () => {
  const { sockets } = setUp();
  files.replace("in-use.key", "staying.key");
  write(pem("ca"));
  expect(closedAfterWait(sockets)).toEqual([0, 0]);
  files.replace("in-use.key", "own.key");
  expect(closedAfterWait(sockets)).toEqual([0, 1]);
});
