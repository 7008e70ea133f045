import { KvError } from "@quorate/api";
import { expect, test, vi } from "vitest";
import { toRights, UserRights } from "./rights.ts";

const denied = new KvError("permissionDenied");

function clientWith(...permissions) {
  const perm = permissions.map(([key, end, permType = 0]) => ({
    permType,
    key: Buffer.from(key),
    rangeEnd: Buffer.from(end),
  }));
  const auth = { userGet: vi.fn(async () => ({ roles: ["one"] })), roleGet: async () => ({ perm }) };
  return { range: () => Promise.reject(denied), auth };
}

test.each([
  [["app/", "app0"], [{ kind: "prefix", key: btoa("app/") }]],
  [["app", ""], [{ kind: "key", key: btoa("app") }]],
  [["a", "f"], [{ kind: "range", key: btoa("a"), end: btoa("f") }]],
  [["a", "\0"], [{ kind: "range", key: btoa("a"), end: undefined }]],
  [["app/", "app0", 1], []],
])("after a denial, a user with the permission %j is told %j", async (permission, readable) => {
  const client = clientWith(permission);
  const rights = new UserRights(client, "app");
  await rights.after(denied);
  expect(toRights(await rights.after(denied))).toEqual({ user: "app", readable });
  expect(client.auth.userGet).toHaveBeenCalledOnce();
});

test.each([
  ["another error", "app", new KvError("noLeader")],
  ["a denial for an unknown user", undefined, denied],
])("the rights of a user do not hide %s", async (_, user, error) => {
  await expect(new UserRights(clientWith(["a", ""]), user).after(error)).rejects.toBe(error);
});
