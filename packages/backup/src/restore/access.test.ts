import { expect, test } from "vitest";
import { lossText } from "./access-text.ts";
import { limitAccess, sharedPermission, type StoredAccess } from "./access.ts";

function permission(text: string) {
  const [type, key, end = ""] = text.split(" ");
  return { type: Number(type), key: Buffer.from(key), rangeEnd: Buffer.from(end) };
}

/** `ada:pw r s` is a user with its password and roles. `r=0 a m,1 x` is a role that reads a range and writes a key. */
function accessOf(text: string, authRevision = 2): StoredAccess {
  const parts = text.split("; ");
  const users = parts
    .filter((part) => part.includes(":"))
    .map((part) => {
      const [name, hash, ...roles] = part.split(/[: ]/);
      return { name, hash, roles, hasNoPassword: hash === "" };
    });
  const roles = parts
    .filter((part) => part.includes("="))
    .map((part) => {
      const [name, ...permissions] = part.split(/[=,]/).filter(Boolean);
      return { name, permissions: permissions.map(permission) };
    });
  return { enabled: !parts.includes("off"), authRevision, users, roles };
}

test.each([
  ["nothing has changed", "a:1 r; r=2 a m", "a:1 r; r=2 a m", "a:1 r; r=2 a m", []],
  ["rights were added", "a:1 r; r=0 c d", "a:1 r s; b:1; r=2 a m; s=0 x", "a:1 r; r=0 c d", []],
  ["other roles give the same rights", "a:1 r; r=2 a m", "a:1 s t; s=2 a f,0 f z; t=1 f m", "a:1 r; r=2 a m", []],
  ["a permission has moved to another role", "a:1 r; r=0 a", "a:1 r s; r=; s=0 a", "a:1 r; r=0 a", []],
  ["a user has become root", "a:1 r; r=0 a", "a:1 root", "a:1 r; r=0 a", []],
  ["a user has got a password", "a:", "a:1", "a:", []],
  ["a user was deleted with its role", "a:1 r; r=0 a", "", "r=0 a", ["user add a", "user grant-role a r"]],
  ["a user without a password was deleted", "-a:", "", "", ["user add --no-password -- -a"]],
  ["a password was changed", "a:1", "a:2", "a:2", ["user passwd a"]],
  ["root was revoked", "a:1 root; root=", "a:1; root=", "a:1; root=", ["user grant-role a root"]],
  ["a role was revoked", "a:1 r; r=2 a m", "a:1 s; s=0 a z", "a:1; r=2 a m", ["user grant-role a r"]],
  [
    "permissions were revoked",
    "a:1 r; r=2 \0 \0,2 a m,0 x",
    "a:1 r; r=0 n z",
    "a:1 r; r=0 n z,0 x",
    ["role grant-permission --from-key r readwrite ''", "role grant-permission r readwrite a m"],
  ],
  [
    "only one holder still has a permission",
    "a:1 r; b:1 r; r=1 k",
    "a:1 r root; b:1 r; r=",
    "a:1 r; b:1 r; r=",
    ["role grant-permission r write k", "role grant-permission r write k"],
  ],
  ["authentication was enabled", "off; a:1", "b:1 r; r=0 a", "b:1 r; r=0 a", []],
])(
  "a restore gives no more access than a later snapshot, and takes no other away, if %s",
  (_how, own, later, expected, commands) => {
    const { access, losses } = limitAccess(accessOf(own), accessOf(later, 9));
    expect(access).toEqual(accessOf(expected, 9));
    expect(losses.flatMap((loss) => lossText(loss).match(/(?<=`quoratectl )[^`]*/g))).toEqual(commands);
  },
);

test("a later user without a password ends the earlier password, and can get a new one", () => {
  const { access } = limitAccess(accessOf("a:1"), accessOf("a:"));
  expect(access.users).toEqual([{ name: "a", hash: "", roles: [], hasNoPassword: false }]);
});

test("a later snapshot without authentication limits nobody", () => {
  const own = accessOf("a:1");
  expect(limitAccess(own, accessOf("off", 9))).toEqual({ access: own, losses: [] });
});

test.each([
  ["2 a m", "0 c z", "0 c m"],
  ["1 a \0", "2 c \0", "1 c \0"],
  ["0 a \0", "0 c d", "0 c d"],
  ["2 c", "2 a \0", "2 c"],
  ["0 c", "0 c d", "0 c"],
  ["0 c", "0 d", undefined],
  ["0 a c", "0 c d", undefined],
  ["0 a z", "1 a z", undefined],
])("the permissions %j and %j share %j", (a, b, shared) => {
  expect(sharedPermission(permission(a), permission(b))).toEqual(shared && permission(shared));
  expect(sharedPermission(permission(b), permission(a))).toEqual(shared && permission(shared));
});
