/** Searches in the backup of a busy control plane. At the full scale, it is a day long, and the test prints its figures. */
import { createHash, randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { encodeKeyValue } from "@quorate/api";
import { openTarget } from "@quorate/backup";
import { encodeChanges, keyBucket, noMark, timelineName, withDatabase } from "@quorate/backup/testing";
import { expect, onTestFinished, test } from "vitest";
import { ownBinary, runProgram, scaled, Scope, ServerCluster } from "../support/index.ts";

const writesPerSecond = 40;
const revisionsPerSegment = 4000;
const timeline = timelineName(1, "a");

const field = (number, ...parts) => {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = content;
  return Buffer.concat([Buffer.of(number * 8 + 2, (length & 127) | 128, length >> 7), content]);
};

/** Has Kubernetes' protobuf. A tenth of it cannot be compressed. */
function objectOf(kind, bytes, isMarked = false) {
  const metadata = field(1, field(5, randomBytes(18).toString("hex")), isMarked ? field(9, "") : "");
  const spec = field(2, field(9, randomBytes(bytes / 10), Buffer.alloc(bytes * 0.9, "container ")));
  return Buffer.concat([Buffer.from("k8s\0"), field(1, field(2, kind)), field(2, metadata, spec)]);
}

/** Yields the key and the value of each change. A namespace is deleted at the start, and then pods come and go. */
function* changes(): Generator<[string, Buffer?]> {
  const maps = Array.from({ length: 15 }, (_, at) => `configmaps/shop/map-${at}`);
  for (const key of ["namespaces/shop", ...maps]) yield [key, objectOf("Object", 300)];
  yield ["namespaces/shop", objectOf("Namespace", 300, true)];
  for (const key of [...maps, "namespaces/shop"]) yield [key];
  const pod = (number) => `pods/team-${number % 30}/job-${number}`;
  for (let round = 0; ; round++) {
    for (let node = 0; node < 12; node++) yield [`leases/nodes/n${(12 * round + node) % 200}`, objectOf("Lease", 500)];
    for (let status = 0; status < 3; status++) yield [pod(round), objectOf("Pod", 4500)];
    if (round < 3000) continue;
    yield [pod(round - 3000), objectOf("Pod", 4500, true)];
    yield [pod(round - 3000)];
  }
}

async function writeBackup(dir, hours) {
  const target = await openTarget(dir, {});
  await target.begin(timeline);
  const startMs = Date.now() - hours * 3_600_000;
  const path = join(dir, "empty.db");
  await withDatabase(path, "write", ({ batch }) => batch.createBucket(keyBucket));
  const content = readFileSync(path);
  const facts = {
    kind: "snapshot",
    last: 1,
    lastMs: startMs,
    lostFrom: 0,
    bytes: content.length,
    setup: noMark,
    mark: noMark,
  };
  await target.write(timeline, facts, [content], createHash("sha256").update(content).digest());
  const created = new Map();
  const recorded = changes().map(([name, value], at) => {
    const [key, modRevision] = [Buffer.from(`/registry/${name}`), at + 2];
    const createRevision = created.getOrInsert(name, modRevision);
    if (value === undefined) created.delete(name);
    const row = encodeKeyValue(value === undefined ? { key } : { key, value, createRevision, modRevision });
    const atMs = startMs + (1000 * at) / writesPerSecond;
    return { revision: modRevision, atMs, isLate: false, changes: encodeChanges([{ isDeletion: !value, row }]) };
  });
  for (let left = hours * 3600 * writesPerSecond; left > 0; left -= revisionsPerSegment) {
    const revisions = Array.from({ length: revisionsPerSegment }, () => recorded.next().value);
    await target.writeEvents(timeline, { previous: noMark, snapshotMs: 0, leases: new Map(), revisions });
  }
}

const printPeak = `data:text/javascript,process.on("exit",()=>console.error("peak",process.resourceUsage().maxRSS))`;

test("history and undo find an old deletion, and six times as long a backup needs about the same memory", {
  timeout: 1_800_000,
}, async () => {
  const scope = new Scope();
  onTestFinished(() => scope.close());
  const [member] = (await ServerCluster.start(scope, { program: ownBinary("quorate"), members: 1 })).members;
  const commands = [
    ["history /registry/namespaces/shop", 0, /delete *\n.*marked for deletion/],
    ["undo --prefix /registry/", 128, /has:\n +the namespace shop with 16 keys, at .*\n +--namespace shop\n/],
    ["undo --namespace shop", 1, /Object +16\n.*was not confirmed/s],
  ];
  const peaks = commands.map(() => []);
  for (const hours of scaled([1, 6], [4, 24])) {
    const dir = scope.dir("target");
    await writeBackup(dir, hours);
    for (const [at, [line, exitCode, expected]] of commands.entries()) {
      const flags = [`--endpoints=${member.clientUrl}`, `--from=${dir}`, "--history=1"];
      const args = ["--import", printPeak, ownBinary("quoratectl"), ...line.split(" "), ...flags];
      const startMs = performance.now();
      const { code, stdout, stderr } = await runProgram(process.execPath, args, { timeoutMs: 600_000 });
      expect([code, stdout + stderr]).toEqual([exitCode, expect.stringMatching(expected)]);
      const peakMib = Math.round(Number(/peak (\d+)/.exec(stderr)[1]) / 1024);
      peaks[at].push(peakMib);
      console.log(`${hours} h, ${line}: ${((performance.now() - startMs) / 1000).toFixed(1)} s, ${peakMib} MiB`);
    }
  }
  for (const [short, long] of peaks) expect(long).toBeLessThan(1.5 * short);
});
