import { silentLogger } from "@quorate/base";
import { NodeDisk } from "@quorate/platform";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { goldenManifest, Scope, unpackGolden } from "../../../../tests/support/index.ts";
import { placesOf } from "../join/addresses.ts";
import { noteDirectory } from "./directory-notes.ts";
import { DirectorySearch } from "./directory-search.ts";

const scope = new Scope();
const contacts = placesOf(goldenManifest("etcd-3.6", "single").member_list.members[0].peerURLs);
const question = { name: "renamed", isNameDefault: true, walDir: undefined, contacts, typedPlaces: undefined };
/** Two entries of `--peers` lead to this machine, so a second member could run on it. */
const twoPlaces = { ...question, contacts: [...contacts, { host: "127.0.0.1", port: 1 }] };
let dataDir = "";

beforeEach(async () => {
  vi.stubEnv("XDG_STATE_HOME", scope.dir());
  dataDir = await unpackGolden(scope, "etcd-3.6", "single");
  await noteDirectory(dataDir, contacts, silentLogger);
});

afterEach(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await scope.close();
});

test("the search finds the own directory although another reader has its lock for a moment", async () => {
  vi.spyOn(NodeDisk.prototype, "lock").mockResolvedValueOnce(undefined);
  expect(await new DirectorySearch().find(twoPlaces)).toEqual([dataDir]);
});

test.each([
  ["its only entry in --peers", { contacts: [...contacts, { host: "192.0.2.1", port: 2380 }] }],
  ["its peer URL", { ...twoPlaces, typedPlaces: contacts }],
])("a machine whose stored place is %s finds its directory although a process keeps the lock", async (_, line) => {
  vi.spyOn(NodeDisk.prototype, "lock").mockResolvedValue(undefined);
  expect(await new DirectorySearch().find({ ...question, ...line })).toEqual([dataDir]);
});

test("the search takes no lock on the directory of a member that runs elsewhere", async () => {
  const lock = vi.spyOn(NodeDisk.prototype, "lock");
  expect(await new DirectorySearch().find({ ...question, typedPlaces: [{ host: "127.0.0.1", port: 1 }] })).toEqual([]);
  expect(lock).not.toHaveBeenCalled();
});

test("the search leaves the directory of a running member alone, also while that member restarts", async () => {
  const [disk, search] = [new NodeDisk(), new DirectorySearch()];
  const file = disk.open(`${dataDir}/member/snap/db`, "write");
  const lock = await disk.lock(file);
  expect(await search.find(twoPlaces)).toEqual([]);
  lock.release();
  file.close();
  expect(await search.find(twoPlaces)).toEqual([]);
  expect(await new DirectorySearch().find(twoPlaces)).toEqual([dataDir]);
});
