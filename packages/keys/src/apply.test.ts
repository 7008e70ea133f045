/** Plans that a user with one prefix applies, against a real member under virtual time. */
import { PermissionType } from "@quorate/api";
import { expect, test } from "vitest";
import { withMember } from "../../client/src/testing/test-members.ts";
import { applyPlan } from "./apply.ts";
import { planImport } from "./import.ts";
import { skipLine } from "./preview.ts";
import { rangeOfPrefix, readKeys } from "./ranges.ts";
import { planUndo } from "./undo/undo.ts";

const bytes = (text) => Buffer.from(text);
const folder = rangeOfPrefix(bytes("app/"));
const { READ, WRITE, READWRITE } = PermissionType;

/** `app/shared` and `secret` have the same lease. @returns a client of the user, and the revision. */
async function prepare(net, permissions) {
  const client = net.client();
  const [own, shared] = [(await client.leaseGrant(600)).id, (await client.leaseGrant(600)).id];
  let revision;
  for (const [key, lease] of Object.entries({ "app/own": own, "app/plain": 0n, "app/shared": shared, secret: shared }))
    ({ revision } = (await client.put({ key: bytes(key), value: bytes("v"), lease })).header);
  for (const name of ["root", "alice"]) {
    await client.auth.userAdd(name, "password");
    await client.auth.roleAdd(name);
    await client.auth.userGrantRole(name, name);
  }
  for (const permission of permissions) await client.auth.roleGrantPermission("alice", permission);
  await client.auth.enable();
  const as = (name) => net.client({ user: { name, password: "password" } });
  return { alice: as("alice"), root: as("root"), revision };
}

const namesIn = async (client) =>
  (await Array.fromAsync(readKeys(client, folder, 0))).map(({ key }) => Buffer.from(key).toString());
const ownFolder = { ...folder, permType: READWRITE };

test.each([
  ["is hidden", [], ["app/own", "app/plain"]],
  ["the user may only read", [{ key: bytes("secret"), permType: READ }], ["app/own", "app/plain"]],
  ["the user may only write", [{ key: bytes("secret"), permType: WRITE }], ["app/own", "app/plain", "app/shared"]],
])(
  "an undo of a key that shares its lease with a key that %s restores all that the cluster allows",
  withMember(async ({ net }, _what, permissions, restored) => {
    const { alice, revision } = await prepare(net, [ownFolder, ...permissions]);
    await alice.deleteRange(folder);
    const plan = await planUndo(alice, { ranges: [folder], past: revision });
    const { skipped, revisions } = await applyPlan(alice, plan, "undo");
    expect(await namesIn(alice)).toEqual(restored);
    expect(revisions).toEqual([revision + 2]);
    const line = /^skip {3}"app\/shared": its lease \w+ has a key that this user may not write$/;
    expect(skipped.map(skipLine)).toEqual(restored.includes("app/shared") ? [] : [expect.stringMatching(line)]);
  }),
);

test(
  "an undo of keys that the user may not write fails, and does not blame their leases",
  withMember(async ({ net }) => {
    const { alice, root, revision } = await prepare(net, [{ ...folder, permType: READ }]);
    await root.deleteRange({ key: bytes("app/shared") });
    const plan = await planUndo(alice, { ranges: [folder], past: revision });
    await expect(applyPlan(alice, plan, "undo")).rejects.toThrow("permission denied");
  }),
);

test(
  "an import skips a key that shares its lease with a hidden key, and writes the others",
  withMember(async ({ net }) => {
    const { alice } = await prepare(net, [ownFolder]);
    const entries = ["new", "shared"].map((name) => ({ name: bytes(name), value: bytes("other") }));
    const plan = await planImport(alice, { prefix: bytes("app/"), file: { entries }, prunes: true, txnOpsMax: 128 });
    await applyPlan(alice, plan, "import");
    expect(plan.skipped.map(skipLine)).toEqual(['skip   "app/shared": it has a lease']);
    expect(await namesIn(alice)).toEqual(["app/new", "app/own", "app/shared"]);
  }),
);
