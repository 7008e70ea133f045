/** Each file that a command has reported as written must survive a power cut, with the folders that lead to it. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openTarget } from "@quorate/backup";
import { silentLogger } from "@quorate/base";
import { ownCertificate } from "@quorate/platform";
import {
  clientCredentials,
  createGeneration,
  saveCredentials,
  saveKey,
  saveNewKey,
} from "@quorate/platform/cluster-key";
import { RotatingFile } from "@quorate/platform/testing";
import { noteDirectory } from "@quorate/daemon/testing";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { loadPlan } from "./dev/folder.ts";

const disk = vi.hoisted(() => ({
  /** By inode: what a file or a folder had at its last fsync. */
  durable: new Map(),
  /** Why an fsync of a folder fails. */
  failure: undefined,
  beforeRemoval: undefined,
}));

vi.mock("node:fs", async (original) => {
  const fs = await original();
  const paths = new Map();
  const fsyncSync = (descriptor) => {
    const stats = fs.fstatSync(descriptor);
    if (!stats.isDirectory()) return void disk.durable.set(stats.ino, `${stats.size} ${stats.mode}`);
    if (disk.failure !== undefined) throw Object.assign(new Error(disk.failure), { code: disk.failure });
    const folder = paths.get(descriptor);
    const entryOf = (name) => `${name} ${fs.statSync(`${folder}/${name}`).ino}`;
    disk.durable.set(stats.ino, fs.readdirSync(folder).map(entryOf));
  };
  const mocked = {
    ...fs,
    createWriteStream: (path, options) => fs.createWriteStream(path, { ...options, fs: mocked }),
    fsyncSync,
    ...Object.fromEntries(["fsync", "fdatasync"].map((name) => [name, (one, done) => done(fsyncSync(one) ?? null)])),
    openSync(path, ...rest) {
      const descriptor = fs.openSync(path, ...rest);
      paths.set(descriptor, path);
      return descriptor;
    },
    rmSync(...args) {
      disk.beforeRemoval?.();
      fs.rmSync(...args);
    },
  };
  return mocked;
});

let root;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "quorate-cut-"));
  disk.durable.clear();
});
afterEach(() => {
  disk.failure = disk.beforeRemoval = undefined;
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

/** Returns the files and folders that a power cut would leave as they are now. */
function survivors(folder = "") {
  return readdirSync(join(root, folder)).flatMap((name) => {
    const stats = statSync(join(root, folder, name));
    if (disk.durable.get(statSync(join(root, folder)).ino)?.includes(`${name} ${stats.ino}`) !== true) return [];
    if (stats.isDirectory()) return [`${folder}${name}/`, ...survivors(`${folder}${name}/`)];
    return disk.durable.get(stats.ino) === `${stats.size} ${stats.mode}` ? [folder + name] : [];
  });
}

const key = [await createGeneration(1)];

describe.skipIf(process.platform === "win32")("a power cut", () => {
  test("a new and a changed cluster key survive a power cut", async () => {
    await saveNewKey(join(root, "key"), key);
    expect(survivors()).toEqual(["key"]);
    await saveKey(join(root, "key"), [...key, await createGeneration(2)]);
    expect(survivors()).toEqual(["key"]);
  });

  test("issued credentials survive a power cut in a new folder", async () => {
    await saveCredentials(
      join(root, "a/b"),
      await clientCredentials(key, "user", { generation: key[0], validDays: 1 }),
    );
    expect(survivors()).toEqual(["a/", "a/b/", "a/b/ca.pem", "a/b/cert.pem", "a/b/key.pem"]);
  });

  test("a self-signed certificate survives a power cut", async () => {
    await ownCertificate(join(root, "a"), ["localhost"], 1);
    expect(survivors()).toEqual(["a/", "a/cert.pem", "a/key.pem"]);
  });

  test("the folder of quorate dev survives a power cut", async () => {
    await loadPlan(join(root, "a"));
    expect(survivors()).toEqual(["a/", "a/.gitignore", "a/cluster.json"]);
  });

  test("the new folders of a backup survive a power cut", async () => {
    await (await openTarget(join(root, "a/b"), {})).store.makeFolder("");
    expect(survivors()).toEqual(["a/", "a/b/"]);
  });

  test("the note of a data directory survives a power cut", async () => {
    vi.stubEnv("XDG_STATE_HOME", root);
    const commandLine = { seedPeers: [{ host: "a", port: 1 }], isDirectoryDefault: true };
    await noteDirectory({ dataDir: "/data", name: "m1" }, commandLine, silentLogger);
    expect(survivors()).toEqual(["quorate/", expect.stringMatching(/^quorate\/\w{16}$/)]);
  });

  test("a rotated log is removed only when its compressed copy would survive a power cut", async () => {
    const found = [];
    disk.beforeRemoval = () => found.push(...survivors());
    const rotation = { bytesMax: 4, ageMsMax: 0, backupsMax: 0, compresses: true };
    const file = new RotatingFile(join(root, "audit.log"), rotation);
    for (const line of ["one\n", "two\n"]) file.write(line);
    await file.tidied;
    file.close();
    expect(found).toEqual([expect.stringMatching(/^audit-.*\.log\.gz$/)]);
  });

  test("a cluster key is saved on a file system that cannot fsync a folder", async () => {
    disk.failure = "EINVAL";
    await saveKey(join(root, "key"), key);
    expect(readFileSync(join(root, "key"), "utf8")).toContain("PRIVATE KEY");
  });

  test("saving a cluster key fails if the disk fails during the fsync of its folder", async () => {
    disk.failure = "EIO";
    await expect(saveKey(join(root, "key"), key)).rejects.toThrow("EIO");
  });
});
