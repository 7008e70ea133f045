import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeSnapshotResponse } from "@quorate/api";
import { DiskError } from "@quorate/base";
import { type DiskStep, MemoryDisk } from "@quorate/base/testing";
import { type Connect } from "@quorate/client";
import { failed, fakeConnect } from "@quorate/client/testing";
import { NodeDisk } from "@quorate/platform";
import { describe, expect, onTestFinished, test } from "vitest";
import { FakeIo } from "../testing/fake-io.ts";
import { runCtl } from "./main.ts";

const database = Buffer.alloc(100_000, "page");
const sha256 = createHash("sha256").update(database).digest();

const answered = () => ({ ok: true, message: new Uint8Array(0) });

/** A member that sends these blobs. */
function member(blobs: readonly Uint8Array[], read = answered): Connect {
  return fakeConnect({
    unary: read,
    stream: (stream) => {
      stream.onMessage(() => {
        for (const blob of blobs) stream.write(encodeSnapshotResponse({ blob, version: "3.6.0" }));
        stream.end();
      });
    },
  });
}

const chunks = [database.subarray(0, 32_768), database.subarray(32_768, 65_536), database.subarray(65_536)];
const whole = member([...chunks, sha256]);

async function save(connect: Connect, before?: (step: DiskStep) => void, ...more: string[]) {
  const disk = new MemoryDisk(before === undefined ? {} : { before });
  const io = new FakeIo({ connect, disk });
  const code = await runCtl(["snapshot", "save", "/backup.db", ...more], io);
  return { code, io, disk, files: disk.list("/") };
}

describe("snapshot save", () => {
  test("writes the database and its SHA-256, and prints what etcdctl 3.6 prints", async () => {
    const { code, io, disk, files } = await save(whole);
    expect([code, io.output.toString(), io.errors]).toEqual([
      0,
      "Snapshot saved at /backup.db\nServer version 3.6.0\n",
      "",
    ]);
    expect(files).toEqual(["backup.db"]);
    const file = disk.open("/backup.db", "read");
    const bytes = new Uint8Array(file.size());
    file.readAt(bytes, 0);
    expect(Buffer.from(bytes).equals(Buffer.concat([database, sha256]))).toBe(true);
  });

  test("two commands that save to the same file at the same time do not mix their data", async () => {
    const io = new FakeIo({ connect: whole });
    const runs = [1, 2].map(() => runCtl(["snapshot", "save", "/backup.db"], io));
    expect(await Promise.all(runs)).toEqual([0, 0]);
    expect(io.disk.list("/")).toEqual(["backup.db"]);
    expect(io.disk.info("/backup.db")?.size).toBe(database.length + 32);
  });

  test("removes the temporary file of a killed command", async () => {
    const folder = mkdtempSync(join(tmpdir(), "quorate-save-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const path = join(folder, "backup.db");
    writeFileSync(`${path}.0123abcd-000000-1.part`, "");
    utimesSync(`${path}.0123abcd-000000-1.part`, 1, 1);
    expect(await runCtl(["snapshot", "save", path], new FakeIo({ connect: whole, disk: new NodeDisk() }))).toBe(0);
    expect(readdirSync(folder)).toEqual(["backup.db"]);
  });

  test("refuses a file name that is not valid UTF-8", async () => {
    const io = new FakeIo({ connect: whole });
    expect(await runCtl(["snapshot", "save", "/\udcff.db"], io)).toBe(128);
    expect([io.errors, io.disk.list("/")]).toEqual(["Error: the file name must be valid UTF-8\n", []]);
  });

  test("refuses to replace a device or a directory", async () => {
    const io = new FakeIo({ connect: whole });
    io.disk.makeDirectory("/backup.db");
    expect(await runCtl(["snapshot", "save", "/backup.db"], io)).toBe(128);
    expect(io.errors).toBe("Error: /backup.db exists and is not a regular file\n");
  });

  test.each(["1000000h", "60.0005s"])("accepts --command-timeout=%s", async (timeout) => {
    expect((await save(whole, undefined, `--command-timeout=${timeout}`)).code).toBe(0);
  });

  test.each([
    ["without its hash", member(chunks), "does not match"],
    ["with a missing chunk", member([...chunks.slice(1), sha256]), "does not match"],
    ["that is empty", member([]), "does not match"],
    [
      "from a member that fails",
      fakeConnect({ unary: answered, stream: () => failed(14, "etcdserver: no leader") }),
      "no leader",
    ],
  ])("refuses a snapshot %s, and leaves no file", async (_what, connect, message) => {
    const { code, io, files } = await save(connect);
    expect(code).not.toBe(0);
    expect(io.errors).toContain(message);
    expect(files).toEqual([]);
  });

  test("fails at a member that cannot confirm a read, and its advice saves the data", async () => {
    const partitioned = member([...chunks, sha256], () => failed(14, "etcdserver: request timed out"));
    const { code, io, files } = await save(partitioned, undefined, "--command-timeout=200ms");
    expect([code, files]).toEqual([5, []]);
    const advice = /add (--consistency s)/.exec(io.errors)?.[1] ?? "";
    expect(await save(partitioned, undefined, ...advice.split(" "))).toMatchObject({ code: 0, files: ["backup.db"] });
  });

  test("saves the data of a learner, which refuses linearizable reads", async () => {
    const learner = member([...chunks, sha256], () => failed(9, "etcdserver: rpc not supported for learner"));
    expect((await save(learner)).code).toBe(0);
  });

  test("leaves no incomplete file if any disk operation fails", async () => {
    for (let failing = 1; ; failing++) {
      let count = 0;
      const { code, io, files } = await save(whole, ({ operation, path }) => {
        count += 1;
        if (count === failing) throw new DiskError(operation, path, "ENOSPC");
      });
      if (code === 0) {
        expect(failing).toBeGreaterThan(5);
        return;
      }
      expect(io.errors).toContain("no space left on device");
      // After the rename, the file is complete.
      if (files.length > 0) expect(files).toEqual(["backup.db"]);
    }
  });

  test("needs exactly one endpoint and one file", async () => {
    const two = await save(whole, undefined, "--endpoints=a:1,b:1");
    expect(two.io.errors).toContain("snapshot must be requested to one selected node, not multiple [a:1 b:1]");
    const words = await save(whole, undefined, "second");
    expect([words.code, words.io.errors]).toEqual([128, "Error: snapshot save expects one argument\n"]);
  });
});
