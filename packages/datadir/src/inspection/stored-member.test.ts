import { listSegments } from "@quorate/wal";
import { expect, test } from "vitest";
import { MemoryCluster } from "@quorate/member/testing";
import { writeRemovalMarker } from "../files/removal-marker.ts";
import { missingVolume } from "../files/missing-volume.ts";
import { storedMember } from "./stored-member.ts";

const database = "/data/member/snap/db";
const walDir = "/data/member/wal";

async function stopped(overrides = {}) {
  const cluster = await MemoryCluster.start(1, { overrides: { walSegmentBytes: 4096, ...overrides } });
  const node = cluster.node("m1");
  for (let at = 0; at < 20; at++) await cluster.settle(cluster.put(node.running, `k${at}`, "v".repeat(500)));
  await cluster.settle(node.running.stop());
  return { cluster, node, disk: node.disk };
}

const cutDatabase = (disk) => disk.open(database, "write").truncate(9000);

test.each([
  ["whole files", {}, () => undefined],
  ["a damaged database", {}, cutDatabase],
  ["no log", {}, (disk) => disk.removeTree(walDir)],
  [
    "a damaged database and only the end of the log",
    { snapshotCount: 5 },
    (disk) => {
      cutDatabase(disk);
      disk.remove(`${walDir}/${listSegments(disk, walDir)[0].name}`);
    },
  ],
  [
    "only the mark of its end",
    {},
    (disk) => {
      for (const path of [walDir, "/data/member/snap"]) disk.removeTree(path);
      const own = { name: "m1", peerUrls: ["http://m1:2380"] };
      return writeRemovalMarker(disk, "/data", { former: { clusterId: 1n, id: 1n }, seedPeers: [], own });
    },
  ],
])("a directory with %s tells the name and the URL of its member", async (_, overrides, damage) => {
  const { cluster, disk } = await stopped(overrides);
  await damage(disk);
  const stored = await cluster.settle(storedMember({ dataDir: "/data" }, { disk, clock: cluster.clock }));
  expect(stored).toEqual({ name: "m1", peerUrls: ["http://m1:2380"], otherUrls: [], otherNames: [] });
});

test.each([
  ["/data", walDir, undefined],
  ["/empty", "/empty-log", undefined],
  ["/data", "/empty-log", expect.stringContaining("/empty-log has no log")],
  ["/empty", walDir, expect.stringContaining("/empty has no member")],
])("a volume counts as missing if only one of %s and %s has files", async (dataDir, separate, expected) => {
  expect(missingVolume({ dataDir, walDir: separate }, (await stopped()).disk)).toEqual(expected);
});
