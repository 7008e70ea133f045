import { mkdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { silentLogger } from "@quorate/base";
import { NodeDisk, stateHome } from "@quorate/platform";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { readCommand } from "@quorate/config";
import { tcpUrlsOf } from "@quorate/server";
import { goldenManifest, Scope, unpackGolden } from "../../../../tests/support/index.ts";
import { noteDirectory } from "./directory-notes.ts";
import { DirectorySearch } from "./directory-search.ts";
import { chooseSettings } from "./machine-settings.ts";

const scope = new Scope();
const seedPeers = tcpUrlsOf(goldenManifest("etcd-3.6", "single").member_list.members[0].peerURLs);
const question = { name: "renamed", isNameDefault: true, walDir: undefined, seedPeers, typedUrls: undefined };
/** Two entries of `--peers` lead to this machine, so a second member could run on it. */
const twoSeedPeers = { ...question, seedPeers: [...seedPeers, { host: "127.0.0.1", port: 1 }] };
let dataDir = "";
const note = (path: string, isDirectoryDefault = true, name = "a") =>
  noteDirectory({ dataDir: path, name }, { ...question, isDirectoryDefault }, silentLogger);

beforeEach(async () => {
  vi.stubEnv("XDG_STATE_HOME", scope.dir());
  dataDir = await unpackGolden(scope, "etcd-3.6", "single");
  await note(dataDir);
});

afterEach(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await scope.close();
});

test("the search finds the own directory although another reader has its lock for a moment", async () => {
  vi.spyOn(NodeDisk.prototype, "lock").mockResolvedValueOnce(undefined);
  expect(await new DirectorySearch().find(twoSeedPeers)).toMatchObject([{ path: dataDir }]);
});

test.each([
  ["its only entry in --peers", { seedPeers: [...seedPeers, { host: "192.0.2.1", port: 2380 }] }],
  ["its peer URL", { ...twoSeedPeers, typedUrls: seedPeers }],
])("a machine whose stored address is %s finds its directory although a process keeps the lock", async (_, line) => {
  vi.spyOn(NodeDisk.prototype, "lock").mockResolvedValue(undefined);
  expect(await new DirectorySearch().find({ ...question, ...line })).toMatchObject([{ path: dataDir }]);
});

test("the search takes no lock on the directory of a member that runs elsewhere", async () => {
  const lock = vi.spyOn(NodeDisk.prototype, "lock");
  expect(await new DirectorySearch().find({ ...question, typedUrls: [{ host: "127.0.0.1", port: 1 }] })).toEqual([]);
  expect(lock).not.toHaveBeenCalled();
});

test("the search leaves the directory of a running member alone, also while that member restarts", async () => {
  const disk = new NodeDisk();
  const search = new DirectorySearch();
  const file = disk.open(`${dataDir}/member/snap/db`, "write");
  const lock = await disk.lock(file);
  expect(await search.find(twoSeedPeers)).toEqual([]);
  lock.release();
  file.close();
  expect(await search.find(twoSeedPeers)).toEqual([]);
  expect(await new DirectorySearch().find(twoSeedPeers)).toMatchObject([{ path: dataDir }]);
});

const peer = `${seedPeers[0].host}:${seedPeers[0].port}`;

function start(...flags: string[]) {
  const args = ["--name=a", "--insecure", `--peers=${peer}`, `--listen-peer-urls=http://${peer}`, ...flags];
  return chooseSettings((completeFlags) => readCommand(args, { completeFlags }));
}

test("a note stops a start in another working directory, and the advised flag leads to the data", async () => {
  await note(scope.dir(), true, "b");
  const [advised] = /--data-dir [^;]+/.exec((await start()).command.problems[0].message);
  expect((await start(...advised.split(" "))).command.config.dataDir).toBe(dataDir);
});

test.each([true, false])(
  "a later start ends the note of an abandoned directory (default directory: %s)",
  async (isDefault) => {
    await note(scope.dir(), isDefault);
    expect((await start()).command.config.dataDir).toBe("a.etcd");
  },
);

test("the newest note without a name stops a start, and no older one does after that directory is gone", async () => {
  vi.stubEnv("XDG_STATE_HOME", scope.dir());
  mkdirSync(`${stateHome()}/quorate`);
  const [, newest] = [1, 3, 2].map((seconds) => {
    const path = `${scope.dir()}/a.etcd`;
    mkdirSync(`${path}/member/snap/db`, { recursive: true });
    writeFileSync(`${stateHome()}/quorate/${seconds}`, `${peer}\n${path}\n`);
    utimesSync(`${stateHome()}/quorate/${seconds}`, seconds, seconds);
    return path;
  });
  expect((await start()).command.problems[0].message).toContain(`the last start has used ${newest};`);
  rmSync(newest, { recursive: true });
  expect((await start()).command.config.dataDir).toBe("a.etcd");
});
