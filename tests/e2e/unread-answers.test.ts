import { readFileSync } from "node:fs";
import { type ClientHttp2Session, connect } from "node:http2";
import { encodeRangeRequest, newRangeRequest } from "@quorate/api";
import { afterEach, expect, test } from "vitest";
import { pause, scaled, Scope, ServerCluster, type ServerMember } from "../support/index.ts";
import { bytes, KvClient } from "./support/kv-client.ts";

const scope = new Scope();
afterEach(() => scope.close());

const readers = 30;
const valueBytes = 1_000_000;
const values = 75;
const mib = 1024 * 1024;
const everything = { key: bytes("large/"), rangeEnd: bytes("large0") };

/** Requests all values and does not read the response. */
function requestWithoutReading({ clientUrl }: ServerMember): ClientHttp2Session {
  const session = connect(clientUrl);
  session.on("error", () => undefined);
  const request = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.KV/Range",
    "content-type": "application/grpc",
    te: "trailers",
  });
  request.on("error", () => undefined);
  const message = encodeRangeRequest({ ...newRangeRequest(), ...everything });
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  request.end(Buffer.concat([prefix, message]));
  return session;
}

const memoryMib = ({ process }: ServerMember, field: "VmRSS" | "VmHWM"): number =>
  Number(new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(readFileSync(`/proc/${process.pid}/status`, "utf8"))?.[1]) /
  1024;

test("thirty clients that do not read responses of 75 MB use limited memory, and other clients are served", {
  timeout: 120_000,
}, async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  const member = cluster.members[0] as ServerMember;
  const client = new KvClient(member.clientUrl);
  scope.defer(() => client.close());
  for (let i = 0; i < values; i++) await client.put(`large/${i}`, Buffer.alloc(valueBytes, i));
  const beforeMib = memoryMib(member, "VmRSS");

  // The second round can reuse the memory of the first one.
  for (let round = 1; round <= 2; round++) {
    const stalled = Array.from({ length: readers }, () => requestWithoutReading(member));
    scope.defer(() => {
      for (const session of stalled) session.destroy();
    });
    for (let i = 0; i < scaled(5, 20); i++) {
      await client.put("small", String(i));
      expect((await client.range({ key: bytes("small") })).kvs).toHaveLength(1);
      await pause(100);
    }
    expect((await client.range(everything, 60_000)).kvs).toHaveLength(values);
    await expect
      .poll(() => member.process.output, { timeout: 60_000 })
      .toContain("dropped responses that clients did not read");
    for (const session of stalled) session.destroy();
  }
  const moreMib = memoryMib(member, "VmHWM") - beforeMib;
  expect(moreMib).toBeLessThan((readers * values * valueBytes) / mib / 2);
});

test("at the 512 MiB of all tests, a connection that lists 60 MB loses no response of its puts and gets", async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  const { clientUrl } = cluster.members[0] as ServerMember;
  expect(await (await fetch(`${clientUrl}/metrics`)).text()).toContain("quorate_memory_limit_bytes 5.36870912e+08");
  const client = new KvClient(clientUrl);
  scope.defer(() => client.close());
  for (let i = 0; i < 60; i++) await client.put(`large/${i}`, Buffer.alloc(valueBytes, i));
  const write = async (): Promise<void> => {
    for (let i = 0; i < 40; i++) await Promise.all([client.put("small", String(i)), pause(20)]);
  };
  const requests = [everything, everything, ...Array.from({ length: 60 }, (_, i) => ({ key: bytes(`large/${i}`) }))];
  const [answers] = await Promise.all([Promise.all(requests.map((one) => client.range(one, 60_000))), write()]);
  expect(answers.flatMap(({ kvs }) => kvs)).toHaveLength(180);
});
