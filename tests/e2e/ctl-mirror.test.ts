/** `quoratectl make-mirror` between two clusters, with large transactions, outages and slow links. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { decodeKeyValue } from "@quorate/api";
import { Client, prefixEnd } from "@quorate/client";
import { afterEach, describe, expect, test } from "vitest";
import { pause, realBinary, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { clientOf, spawnCtl } from "./support/operations.ts";

const scope = new Scope();
afterEach(() => scope.close());

const patient = { timeoutMs: 90_000, intervalMs: 200 };
const all = { key: Buffer.from("a/"), rangeEnd: prefixEnd(Buffer.from("a/")) };
/** Bytes that differ for each key and position, so that a misplaced part shows. */
const valueOf = (key: string, bytes: number) => createHash("shake256", { outputLength: bytes }).update(key).digest();
const putOp = (key: string, bytes = 1) => ({ requestPut: { key: Buffer.from(key), value: valueOf(key, bytes) } });

async function startOne(program: string, flags: string[] = []): Promise<[ServerMember, Client]> {
  const { members } = await ServerCluster.start(scope, { program, members: 1, flags });
  return [members[0], clientOf(scope, members)];
}

/** Returns the revision at which the cluster has this number of keys. */
const revisionWith = (client: Client, keys: number): Promise<number> =>
  waitFor(
    `${keys} keys in the mirror`,
    async () => {
      const { count, header } = await client.range({ ...all, countOnly: true });
      return count === keys && header.revision;
    },
    patient,
  );

async function expectCopied(copy: Client, key: string, bytes: number): Promise<void> {
  const { kvs } = await copy.range({ key: Buffer.from(key) });
  const { value } = decodeKeyValue(kvs[0]);
  expect({ key, bytes: value.length, isEqual: valueOf(key, bytes).equals(value) }).toEqual({
    key,
    bytes,
    isEqual: true,
  });
}

/** Returns the URL of a relay with large buffers, in which small messages wait for the large ones before them. */
async function slowLink(target: ServerMember, bytesPerSecond: number): Promise<string> {
  const relay = (from: Socket, to: Socket): void => {
    let queued = Buffer.alloc(0);
    const timer = setInterval(() => {
      to.write(queued.subarray(0, bytesPerSecond / 50));
      queued = queued.subarray(bytesPerSecond / 50);
    }, 20);
    from.on("data", (chunk) => (queued = Buffer.concat([queued, chunk])));
    from.on("error", () => undefined);
    from.on("close", () => {
      clearInterval(timer);
      to.destroy();
    });
  };
  const server = createServer((near) => {
    const far = connect(Number(new URL(target.clientUrl).port), "127.0.0.1");
    relay(near, far);
    relay(far, near);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  scope.defer(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

for (const program of ["quorate", "etcd-3.6"]) {
  describe.skipIf(program !== "quorate" && realBinary(program) === undefined)(program, () => {
    test(`make-mirror keeps large transactions of ${program} whole, outlasts an outage, and prunes after a restart`, async () => {
      const flags = ["--max-request-bytes=4000000"];
      const [[from, source], [to, copy]] = await Promise.all([startOne(program, flags), startOne(program, flags)]);
      const start = (more = "") => spawnCtl(scope, from.clientUrl, `make-mirror ${to.clientUrl} --prefix=a/${more}`);
      const mirror = start();
      await source.txn({ success: [putOp("a/first")] });
      let revision = await revisionWith(copy, 1);
      await source.txn({ success: [putOp("a/x", 900_000), putOp("a/y", 900_000)] });
      expect(await revisionWith(copy, 3)).toBe(++revision);
      for (const key of ["a/x", "a/y"]) await expectCopied(copy, key, 900_000);
      const inner = (at: number) => Array.from({ length: 64 }, (_, i) => putOp(`a/n/${at}/${i}`));
      await source.txn({ success: Array.from({ length: 64 }, (_, at) => ({ requestTxn: { success: inner(at) } })) });
      expect(await revisionWith(copy, 4099)).toBe(++revision);
      await source.deleteRange({ key: Buffer.from("a/n/"), rangeEnd: Buffer.from("a/n0") });
      expect([await revisionWith(copy, 3), mirror.output]).toEqual([++revision, ""]);

      await to.kill();
      await source.txn({ success: [putOp("a/during")] });
      await pause(9000);
      await to.start().waitForOutput(/ready to serve client requests/);
      await revisionWith(copy, 4);

      await mirror.stop();
      await source.deleteRange({ key: Buffer.from("a/x") });
      const second = start();
      await second.waitForOutput(/Only at the destination: a\/x\n.*add --prune/);
      await second.stop();
      start(" --prune");
      await revisionWith(copy, 3);
    }, 120_000);
  });
}

test("make-mirror copies a value that needs 20 s on the link to the destination", async () => {
  const [from, source] = await startOne("quorate");
  const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
  const [to] = cluster.members;
  // The mirror follows the advertised URL, and would otherwise leave the slow link.
  const link = await slowLink(to, 20_000);
  to.flags.push(`--advertise-client-urls=${link}`);
  cluster.startAll();
  await cluster.ready();
  const copy = new Client({ endpoints: [to.clientUrl], followMembers: false });
  scope.defer(() => copy.close());
  // The first attempt misses this deadline, and the second one has twice as long.
  spawnCtl(scope, from.clientUrl, `make-mirror ${link} --prefix=a/ --command-timeout=15s`);
  const startedMs = performance.now();
  await source.txn({ success: [putOp("a/large", 400_000)] });
  await source.txn({ success: [putOp("a/small")] });
  await revisionWith(copy, 2);
  expect(performance.now() - startedMs).toBeGreaterThan(19_000);
  await expectCopied(copy, "a/large", 400_000);
}, 120_000);

test("make-mirror copies values that need 8 s on the links to the three members of the source", async () => {
  const cluster = await ServerCluster.create(scope, { program: "quorate", members: 3 });
  const links = await Promise.all(cluster.members.map((member) => slowLink(member, 50_000)));
  for (const [at, member] of cluster.members.entries()) member.flags.push(`--advertise-client-urls=${links[at]}`);
  cluster.startAll();
  await cluster.ready();
  const source = clientOf(scope, cluster.members);
  const [to, copy] = await startOne("quorate");
  await source.txn({ success: [putOp("a/before", 400_000)] });
  spawnCtl(scope, links.join(), `make-mirror ${to.clientUrl} --prefix=a/`);
  await revisionWith(copy, 1);
  await source.txn({ success: [putOp("a/after", 400_000)] });
  await revisionWith(copy, 2);
  for (const key of ["a/before", "a/after"]) await expectCopied(copy, key, 400_000);
}, 120_000);
