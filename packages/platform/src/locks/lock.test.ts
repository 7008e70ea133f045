import { spawnSync } from "node:child_process";
import fs, { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describeDisk } from "@quorate/base/conformance";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { hasFlock, isPosix } from "../../../../tests/support/system.ts";
import { NodeDisk } from "../node-disk.ts";
import { lockPath } from "./lock.ts";
import { lockInFolder } from "./sockets.ts";

let directory = "";
const inodeOf = (path: string) => statSync(path, { bigint: true }).ino;
/** Pretends to be a system on which Quorate has no way to call `flock`. */
const loseFlock = () => vi.spyOn(process, "platform", "get").mockReturnValue("aix");

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "quorate-lock-"));
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  rmSync(directory, { recursive: true, force: true });
});

describeDisk(
  "NodeDisk without flock",
  () => {
    const own = mkdtempSync(join(tmpdir(), "quorate-disk-"));
    loseFlock();
    return { disk: new NodeDisk(), directory: own, remove: () => rmSync(own, { recursive: true, force: true }) };
  },
  isPosix,
);

describe.runIf(process.platform === "linux")("locks on Linux", () => {
  test("a lock with flock and a lock without it exclude each other, in both orders", async () => {
    const lock = (withFlock: boolean) => {
      vi.restoreAllMocks();
      if (!withFlock) loseFlock();
      return new NodeDisk().lockDirectory(directory);
    };
    for (const first of [true, false]) {
      const held = await lock(first);
      expect(held).toBeDefined();
      expect(await lock(!first)).toBeUndefined();
      held?.release();
    }
  });

  test("a lock with flock leaves no file, and respects the socket of a container without flock", async () => {
    const disk = new NodeDisk(() => expect.unreachable());
    const held = await disk.lockDirectory(directory);
    expect(readdirSync(directory)).toEqual([]);
    held?.release();
    const theirs = await lockInFolder(directory, inodeOf(directory));
    expect(await disk.lockDirectory(directory)).toBeUndefined();
    if (typeof theirs === "object") theirs.release();
  });

  test("if the system refuses flock, locking fails with the reason, and takes no socket in its place", async () => {
    const O_PATH = 0x20_0000;
    const locking = lockPath(directory, fs.openSync(directory, O_PATH), () => expect.unreachable());
    await expect(locking).rejects.toThrow(`lock ${directory}: EBADF`);
    expect(readdirSync(directory)).toEqual([]);
  });

  test("a lock without flock is reported once, and its socket is removed, also after a rename", async () => {
    loseFlock();
    const onNoFlock = vi.fn();
    const disk = new NodeDisk(onNoFlock);
    mkdirSync(join(directory, "a"));
    (await disk.lockDirectory(join(directory, "a")))?.release();
    const held = await disk.lockDirectory(join(directory, "a"));
    disk.rename(join(directory, "a"), join(directory, "b"));
    expect([readdirSync(join(directory, "b")).length, disk.list(join(directory, "b"))]).toEqual([1, []]);
    held?.release();
    expect([readdirSync(join(directory, "b")), onNoFlock.mock.calls.length]).toEqual([[], 1]);
  });

  test("the socket of a killed process locks nothing, and is removed", async () => {
    const name = `quorate-lock-${inodeOf(directory)}-00000000.tmp`;
    const dies = `require("net").createServer().listen("${name}", () => process.kill(process.pid, "SIGKILL"))`;
    spawnSync(process.execPath, ["-e", dies], { cwd: directory, timeout: 30_000 });
    expect(readdirSync(directory)).toEqual([name]);
    const held = await new NodeDisk().lockDirectory(directory);
    expect([held === undefined, readdirSync(directory)]).toEqual([false, []]);
    held?.release();
  });

  test.each([true, false])("sockets lock a folder with a long path (with /proc: %s)", async (hasProc) => {
    const { existsSync } = fs;
    vi.spyOn(fs, "existsSync").mockImplementation((path) => (hasProc || path !== "/proc/self/fd") && existsSync(path));
    syncBuiltinESMExports();
    const folder = join(directory, "x".repeat(200));
    mkdirSync(folder);
    const held = await lockInFolder(folder, 1n);
    expect(typeof held).toBe("object");
    expect(await lockInFolder(folder, 1n)).toBeUndefined();
    if (typeof held === "object") held.release();
    expect(readdirSync(folder)).toEqual([]);
  });

  test("of many attempts to lock with a socket at the same moment, at most one succeeds", async () => {
    const locks = await Promise.all(Array.from({ length: 10 }, () => lockInFolder(directory, 1n)));
    const held = locks.filter((lock) => lock !== undefined);
    expect(held.length).toBeLessThanOrEqual(1);
    for (const lock of held) if (typeof lock === "object") lock.release();
    expect(readdirSync(directory)).toEqual([]);
  });
});

describe.runIf(process.platform === "linux")("locks on a simulated macOS", () => {
  const O_EXLOCK = 0x20;
  const isFlocked = () => spawnSync("flock", ["-n", directory, "true"]).status === 1;
  beforeEach(() => void vi.spyOn(process, "platform", "get").mockReturnValue("darwin"));

  test.runIf(hasFlock)("on macOS, opening with O_EXLOCK takes the lock that keeps out etcd", async () => {
    const { openSync } = fs;
    vi.spyOn(fs, "openSync").mockImplementation((path, flags, mode) => {
      const descriptor = openSync(path, flags, mode);
      if (typeof flags !== "number" || (flags & O_EXLOCK) === 0) return descriptor;
      if (spawnSync("flock", ["-n", "3"], { stdio: ["ignore", "ignore", "ignore", descriptor] }).status === 0)
        return descriptor;
      fs.closeSync(descriptor);
      throw Object.assign(new Error("locked"), { code: "EAGAIN" });
    });
    syncBuiltinESMExports();
    const disk = new NodeDisk(() => expect.unreachable());
    const held = await disk.lockDirectory(directory);
    expect([isFlocked(), await disk.lockDirectory(directory), readdirSync(directory)]).toEqual([true, undefined, []]);
    held?.release();
    expect(isFlocked()).toBe(false);
  });

  test("on macOS, a file system that ignores O_EXLOCK gets a socket as its lock", async () => {
    const held = await new NodeDisk().lockDirectory(directory);
    expect(await lockInFolder(directory, inodeOf(directory))).toBeUndefined();
    held?.release();
  });
});
