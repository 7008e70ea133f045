import { createHash } from "node:crypto";
import { silentLogger } from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import { hasWal, logStart, readWal } from "@quorate/wal";
import { expect, test } from "vitest";
import { clusterOf } from "@quorate/member";
import { bootstrapDirectory, storeReservation } from "./init-files.ts";

async function bootstrap(disk, { id = 1n, walDir } = {}) {
  const initialMembers = [{ name: "m1", zone: "", peerUrls: ["http://m1:2380"], token: "t" }];
  const reservation = { id, initialMembers, spares: [], backup: undefined, isDecided: true };
  const options = { dataDir: "/data", walDir, walSegmentBytes: 4096 };
  const ports = { disk, clock: new VirtualClock(), logger: silentLogger, sha256: () => createHash("sha256") };
  await storeReservation(options, disk, reservation);
  await bootstrapDirectory(options, ports, reservation, clusterOf(reservation).members[0].id);
}

function diskWith(path) {
  const disk = new MemoryDisk();
  disk.makeDirectory(path.slice(0, path.lastIndexOf("/")));
  disk.open(path, "create").close();
  return disk;
}

const firstSegment = "0000000000000000-0000000000000000.wal";

test.each(["snap/db", `wal/${firstSegment}`, `wal/${firstSegment}.broken`, "snap.old/db"])(
  "init keeps member/%s, and bootstraps the member only after that file was moved",
  async (name) => {
    const path = `/data/member/${name}`;
    const disk = diskWith(path);
    await expect(bootstrap(disk)).rejects.toThrow(`${path} may hold data`);
    disk.rename(path, "/kept");
    await bootstrap(disk);
    expect(hasWal(disk, "/data/member/wal")).toBe(true);
  },
);

test.each(["witnesses", "identity", "wal/0.tmp", `wal.tmp/${firstSegment}`])(
  "init bootstraps a member where an earlier start has left only member/%s",
  async (name) => {
    const disk = diskWith(`/data/member/${name}`);
    await bootstrap(disk);
    expect(disk.list("/data/member")).toEqual(["snap", "wal"]);
  },
);

test("an interrupted init replaces its own separate log, but keeps that of another cluster", async () => {
  const disk = new MemoryDisk();
  await bootstrap(disk, { walDir: "/log" });
  disk.rename("/data/member", "/data/member.restoring");
  const log = readWal(disk, "/log", logStart);
  await expect(bootstrap(disk, { id: 2n, walDir: "/log" })).rejects.toThrow("/log may hold data");
  expect(readWal(disk, "/log", logStart)).toEqual(log);
  await bootstrap(disk, { walDir: "/log" });
  expect(disk.list("/data")).toEqual(["founding", "member"]);
});
