import { readFileSync, statfsSync } from "node:fs";
import { assert, expect, onTestFinished, test, vi } from "vitest";
import { NodeDisk } from "./node-disk.ts";

vi.mock("node:fs", async (original) => ({ ...(await original()), statfsSync: vi.fn(), readFileSync: vi.fn() }));

test("free blocks are counted in fragments, also if the preferred size of a write is larger", () => {
  vi.mocked(statfsSync).mockReturnValue({ bavail: 10, bsize: 2 ** 20, frsize: 4096 });
  expect(new NodeDisk().freeBytes("/data")).toBe(40_960);
});

test("the free space of a file system that reports no size is unknown", () => {
  vi.mocked(statfsSync).mockReturnValue({ blocks: 0, bfree: 0, bavail: 0, bsize: 4096 });
  expect(new NodeDisk().freeBytes("/data")).toBeUndefined();
});

const [ext4, overlay, btrfs] = [0xef53, 0x794c7630, 0x9123683e];
const allUsers = "         0          0 4294967295\n";

test.each([
  ["root on ext4", 0, allUsers, ext4, 50],
  ["root on an overlay", 0, allUsers, overlay, 50],
  ["root without /proc", 0, undefined, ext4, 50],
  ["root on btrfs", 0, allUsers, btrfs, 0],
  ["root of a rootless container", 0, "         0       1000          1\n", ext4, 0],
  ["another user", 1000, allUsers, ext4, 0],
])("a disk with only 50 reserved bytes has the right free space for %s", (_, user, userMap, type, bytes) => {
  vi.stubGlobal("process", { ...process, geteuid: () => user });
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.mocked(readFileSync).mockImplementation(() => userMap ?? assert.fail("ENOENT"));
  vi.mocked(statfsSync).mockReturnValue({ type, blocks: 1000, bfree: 50, bavail: 0, frsize: 1 });
  expect(new NodeDisk().freeBytes("/data")).toBe(bytes);
});
