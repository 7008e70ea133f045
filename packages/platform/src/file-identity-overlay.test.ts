import { statfsSync, statSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { fileIdentityOf } from "./file-identity.ts";

vi.mock("node:fs", () => ({ statfsSync: vi.fn(), statSync: vi.fn() }));

const [ext4, overlay] = [0xef53, 0x794c7630];

test.each([
  ["a directory on an overlay", overlay, true, 5n, "7 5"],
  ["a directory on an overlay without birth times", overlay, true, 0n, undefined],
  ["a file on an overlay without birth times", overlay, false, 0n, "7 0"],
  ["a directory on ext4 without birth times", ext4, true, 0n, "7 0"],
])("%s has an identity only if a part of it outlasts a reboot", (_, type, isDirectory, birthtimeNs, identity) => {
  vi.stubGlobal("process", { ...process, platform: "linux" });
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.mocked(statfsSync).mockReturnValue({ type });
  vi.mocked(statSync).mockImplementation((path) =>
    path === "/data" ? { ino: 7n, birthtimeNs, isDirectory: () => isDirectory } : { birthtimeMs: 0 },
  );
  expect(fileIdentityOf("/data")).toBe(identity);
});
