/** Tests that every implementation of `Disk` must pass. */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { type Disk, DiskError } from "../src/index.ts";

/** A disk for one test. */
export interface DiskUnderTest {
  readonly disk: Disk;
  /** An empty directory on the disk. */
  readonly directory: string;
  remove(): void;
}

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

function codeOf(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    expect(error).toBeInstanceOf(DiskError);
    return (error as DiskError).code;
  }
  return "none";
}

/**
 * Defines the tests. Each one runs on a new disk from `make`.
 *
 * @param isPosix false for Windows. It has no modes, replaces no directory, and may list a removed file while it is open.
 */
export function describeDisk(name: string, make: () => DiskUnderTest, isPosix = true): void {
  describe(`disk: ${name}`, () => {
    let under: DiskUnderTest;
    let disk: Disk;
    let at: (path: string) => string;

    beforeEach(() => {
      under = make();
      disk = under.disk;
      at = (path) => `${under.directory}/${path}`;
    });
    afterEach(() => under.remove());

    function contentOf(path: string): number[] {
      const file = disk.open(path, "read");
      const target = new Uint8Array(file.size());
      expect(file.readAt(target, 0)).toBe(target.length);
      file.close();
      return [...target];
    }

    function writeFile(path: string, content: Uint8Array): void {
      const file = disk.open(path, "create");
      file.writeAt(content, 0);
      file.close();
    }

    describe("files", () => {
      test("a file returns the bytes that were written, at any position", async () => {
        const file = disk.open(at("f"), "create");
        file.writeAt(bytes(1, 2, 3, 4), 0);
        file.writeAt(bytes(9), 2);
        await file.writeAllAt([bytes(5), bytes(), bytes(6, 7)], 4);
        expect(file.size()).toBe(7);
        const target = new Uint8Array(4);
        expect(file.readAt(target, 2)).toBe(4);
        expect([...target]).toEqual([9, 4, 5, 6]);
        file.close();
        expect(contentOf(at("f"))).toEqual([1, 2, 9, 4, 5, 6, 7]);
      });

      test("a read returns fewer bytes only at the end of a file", () => {
        const file = disk.open(at("f"), "create");
        file.writeAt(bytes(1, 2, 3), 0);
        const target = new Uint8Array(5).fill(8);
        expect(file.readAt(target, 1)).toBe(2);
        expect([...target]).toEqual([2, 3, 8, 8, 8]);
        expect(file.readAt(target, 3)).toBe(0);
        expect(file.readAt(target, 100)).toBe(0);
        file.close();
      });

      test("a file does not keep the buffer of a write", () => {
        const file = disk.open(at("f"), "create");
        const buffer = bytes(1, 2);
        file.writeAt(buffer, 0);
        buffer.fill(7);
        file.close();
        expect(contentOf(at("f"))).toEqual([1, 2]);
      });

      test("one write can have thousands of parts", async () => {
        const file = disk.open(at("f"), "create");
        const parts = Array.from({ length: 3000 }, (_, i) => bytes(i % 256, (i >> 8) % 256));
        await file.writeAllAt(parts, 5);
        expect(file.size()).toBe(6005);
        const target = new Uint8Array(2);
        file.readAt(target, 5 + 2 * 2999);
        expect([...target]).toEqual([2999 % 256, 2999 >> 8]);
        file.close();
      });

      test("holes are zero, and so are bytes after a cut when the file is extended again", () => {
        const file = disk.open(at("f"), "create");
        file.writeAt(bytes(1, 1, 1, 1), 6000);
        file.truncate(6002);
        file.truncate(6004);
        const target = new Uint8Array(6);
        file.readAt(target, 5998);
        expect([...target]).toEqual([0, 0, 1, 1, 0, 0]);
        file.close();
      });

      test("an allocation extends a file with zeros, and never cuts or overwrites it", async () => {
        const file = disk.open(at("f"), "create");
        file.writeAt(bytes(1, 2, 3), 0);
        await file.allocate(10_000);
        expect(file.size()).toBe(10_000);
        await file.allocate(5);
        expect(file.size()).toBe(10_000);
        const target = new Uint8Array(10_000);
        file.readAt(target, 0);
        expect([...target.subarray(0, 4)]).toEqual([1, 2, 3, 0]);
        expect(target.subarray(3).every((b) => b === 0)).toBe(true);
        file.close();
      });

      test("two fsyncs of a file can run at the same time", async () => {
        const file = disk.open(at("f"), "create");
        file.writeAt(bytes(1), 0);
        const first = file.sync();
        file.writeAt(bytes(2), 1);
        await Promise.all([first, file.sync()]);
        file.close();
        expect(contentOf(at("f"))).toEqual([1, 2]);
      });

      test("a file that was opened for reading refuses writes", () => {
        writeFile(at("f"), bytes(1));
        const file = disk.open(at("f"), "read");
        expect(codeOf(() => file.writeAt(bytes(2), 0))).toBe("EBADF");
        file.close();
        expect(contentOf(at("f"))).toEqual([1]);
      });

      test("a closed file refuses all operations", () => {
        const file = disk.open(at("f"), "create");
        file.close();
        expect(codeOf(() => file.size())).toBe("EBADF");
        expect(codeOf(() => file.readAt(new Uint8Array(1), 0))).toBe("EBADF");
        expect(codeOf(() => file.writeAt(bytes(1), 0))).toBe("EBADF");
        expect(() => file.close()).not.toThrow();
      });
    });

    describe("opening", () => {
      test("an open mode refuses a missing or an existing file", () => {
        expect(codeOf(() => disk.open(at("f"), "read"))).toBe("ENOENT");
        expect(codeOf(() => disk.open(at("f"), "write"))).toBe("ENOENT");
        writeFile(at("f"), bytes(1, 2));
        expect(codeOf(() => disk.open(at("f"), "createNew"))).toBe("EEXIST");
        disk.open(at("f"), "create").close();
        expect(contentOf(at("f"))).toEqual([1, 2]);
        expect(codeOf(() => disk.open(at("none/f"), "create"))).toBe("ENOENT");
      });

      test.runIf(isPosix)("a new file has the requested mode, by default 0600", () => {
        disk.open(at("f"), "create").close();
        disk.open(at("g"), "createNew", 0o640).close();
        expect(disk.info(at("f"))?.mode).toBe(0o600);
        expect(disk.info(at("g"))?.mode).toBe(0o640);
      });

      test("a disk error names the operation and the path", () => {
        expect(() => disk.open(at("f"), "read")).toThrow(`open ${at("f")}: ENOENT`);
      });
    });

    describe("directories", () => {
      test("makeDirectory creates missing parents, and does not change an existing directory", () => {
        disk.makeDirectory(at("a/b/c"));
        writeFile(at("a/b/f"), bytes(1));
        disk.makeDirectory(at("a/b"), 0o755);
        expect(disk.info(at("a/b"))).toMatchObject({ kind: "directory", ...(isPosix && { mode: 0o700 }) });
        expect(contentOf(at("a/b/f"))).toEqual([1]);
        expect(codeOf(() => disk.makeDirectory(at("a/b/f/g")))).toBe(isPosix ? "ENOTDIR" : "ENOENT");
      });

      test("a directory lists its names in order", () => {
        for (const name of ["b", "C", "a", "10", "9"]) writeFile(at(name), bytes());
        disk.makeDirectory(at("d"));
        expect(disk.list(under.directory)).toEqual(["10", "9", "C", "a", "b", "d"]);
        expect(codeOf(() => disk.list(at("none")))).toBe("ENOENT");
      });

      test("info describes an existing file, and returns undefined for a missing one", () => {
        writeFile(at("f"), bytes(1, 2, 3));
        expect(disk.info(at("f"))).toMatchObject({ kind: "file", size: 3 });
        expect(disk.info(at("g"))).toBeUndefined();
        expect(disk.info(at("f/g"))).toBeUndefined();
      });

      test("a directory can be fsynced, and a missing one fails", async () => {
        writeFile(at("f"), bytes(1));
        await disk.syncDirectory(under.directory);
        await expect(disk.syncDirectory(at("none"))).rejects.toThrow("ENOENT");
      });
    });

    describe("names", () => {
      test("a rename replaces another file, and the open file stays usable", () => {
        writeFile(at("old"), bytes(1));
        const file = disk.open(at("new"), "create");
        file.writeAt(bytes(2, 2), 0);
        disk.rename(at("new"), at("old"));
        file.writeAt(bytes(3), 1);
        file.close();
        expect(contentOf(at("old"))).toEqual([2, 3]);
        expect(disk.info(at("new"))).toBeUndefined();
        expect(codeOf(() => disk.rename(at("new"), at("x")))).toBe("ENOENT");
      });

      test("a rename moves a directory with its content, but not onto a directory with files", () => {
        disk.makeDirectory(at("d/e"));
        writeFile(at("d/e/f"), bytes(1));
        disk.rename(at("d"), at("moved"));
        disk.makeDirectory(at("g"));
        expect(codeOf(() => disk.rename(at("g"), at("moved")))).toBe(isPosix ? "ENOTEMPTY" : "EPERM");
        expect(contentOf(at("moved/e/f"))).toEqual([1]);
      });

      test.runIf(isPosix)("a rename replaces an empty directory", () => {
        disk.makeDirectory(at("d/e"));
        writeFile(at("d/e/f"), bytes(1));
        disk.makeDirectory(at("empty"));
        disk.rename(at("d"), at("empty"));
        expect(contentOf(at("empty/e/f"))).toEqual([1]);
      });

      test("files and directories can be removed, and a missing one is no error", () => {
        writeFile(at("f"), bytes(1));
        disk.makeDirectory(at("d/e"));
        writeFile(at("d/e/f"), bytes(1));
        disk.remove(at("f"));
        disk.remove(at("f"));
        disk.removeTree(at("d"));
        disk.removeTree(at("d"));
        expect(disk.list(under.directory)).toEqual([]);
      });

      test("removeLarge removes an open file, which stays usable, and a missing one is no error", async () => {
        const file = disk.open(at("f"), "create");
        file.writeAt(new Uint8Array(100_000), 0);
        await disk.removeLarge(at("f"));
        if (isPosix) expect(disk.info(at("f"))).toBeUndefined();
        expect(file.size()).toBe(100_000);
        file.close();
        expect(disk.info(at("f"))).toBeUndefined();
        await disk.removeLarge(at("f"));
      });

      test("remove removes an open file, which stays usable", () => {
        const file = disk.open(at("f"), "create");
        disk.remove(at("f"));
        file.writeAt(bytes(1), 0);
        expect(file.size()).toBe(1);
        file.close();
      });
    });

    describe("locks", () => {
      test("a locked file cannot be locked again until the lock is released", async () => {
        const first = disk.open(at("f"), "create");
        const second = disk.open(at("f"), "write");
        const lock = await disk.lock(first);
        expect(lock).toBeDefined();
        expect(await disk.lock(second)).toBeUndefined();
        lock?.release();
        const again = await disk.lock(second);
        expect(again).toBeDefined();
        first.close();
        second.close();
      });

      test("closing a file releases its lock", async () => {
        const first = disk.open(at("f"), "create");
        expect(await disk.lock(first)).toBeDefined();
        first.close();
        const second = disk.open(at("f"), "write");
        expect(await disk.lock(second)).toBeDefined();
        second.close();
      });

      test("a locked directory cannot be locked again until the lock is released, also after a rename", async () => {
        disk.makeDirectory(at("d"));
        const lock = await disk.lockDirectory(at("d"));
        expect(lock).toBeDefined();
        expect(await disk.lockDirectory(at("d"))).toBeUndefined();
        disk.rename(at("d"), at("e"));
        expect(await disk.lockDirectory(at("e"))).toBeUndefined();
        lock?.release();
        lock?.release();
        const again = await disk.lockDirectory(at("e"));
        expect(again).toBeDefined();
        lock?.release();
        expect(await disk.lockDirectory(at("e"))).toBeUndefined();
        again?.release();
      });

      test("locking a missing directory fails", async () => {
        await expect((async () => disk.lockDirectory(at("d")))()).rejects.toMatchObject({ code: "ENOENT" });
      });

      test("a lock belongs to the file and not to its name", async () => {
        const first = disk.open(at("f"), "create");
        await disk.lock(first);
        disk.rename(at("f"), at("g"));
        const other = disk.open(at("f"), "create");
        expect(await disk.lock(other)).toBeDefined();
        const same = disk.open(at("g"), "write");
        expect(await disk.lock(same)).toBeUndefined();
        for (const file of [first, other, same]) file.close();
      });
    });
  });
}
