import { statfsSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { NodeDisk } from "./node-disk.ts";

vi.mock("node:fs", async (original) => ({ ...(await original()), statfsSync: vi.fn() }));

test.each([
  [{ bsize: 2 ** 20, frsize: 4096 }, 40_960],
  [{ bsize: 512, frsize: 0 }, 5120],
  [{ bsize: 512 }, 5120],
])("ten free blocks with the sizes %j are %i bytes", (sizes, bytes) => {
  vi.mocked(statfsSync).mockReturnValue({ bavail: 10, ...sizes });
  expect(new NodeDisk().freeBytes("/data")).toBe(bytes);
});
