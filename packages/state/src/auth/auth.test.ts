import {
  authpb,
  encodeAuthRoleAddRequest,
  encodeAuthRoleDeleteRequest,
  encodeAuthRoleGrantPermissionRequest,
  encodeAuthRoleRevokePermissionRequest,
  encodeAuthUserAddRequest,
  encodeAuthUserChangePasswordRequest,
  encodeAuthUserDeleteRequest,
  encodeAuthUserGrantRoleRequest,
  encodeAuthUserRevokeRoleRequest,
  encodeInternalAuthenticateRequest,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
  newTxnRequest,
  PermissionType,
  ProtoError,
  type RequestOp,
  type TxnRequest,
} from "@quorate/api";
import { concatBytes, emptyBytes, type LeaseId, utf8Decode, utf8Encode } from "@quorate/base";
import { describe, expect, test, vi } from "vitest";
import type { Leases } from "../leases.ts";
import { RequestKind } from "../request.ts";
import { memoryTables } from "../testing/memory-tables.ts";
import { anonymous, AuthStore, offlineAuth, type Requester, usesAuthentication } from "./auth.ts";
import { decodeGoBase64 } from "./base64.ts";
import { applyAuthChange, applyLogin, checkAuthRequest, isAuthChange } from "./changes.ts";
import { indexOfToken, SimpleTokens } from "./simple-tokens.ts";

type Entry = readonly [kind: number, body: Uint8Array];

const { READ, WRITE, READWRITE } = PermissionType;
const b = utf8Encode;
const enable: Entry = [RequestKind.authEnable, emptyBytes];
const disable: Entry = [RequestKind.authDisable, emptyBytes];
const addUser = (name: string, more: object = { hashedPassword: btoa("hash") }): Entry => [
  RequestKind.authUserAdd,
  encodeAuthUserAddRequest({ name, ...more }),
];
const deleteUser = (name: string): Entry => [RequestKind.authUserDelete, encodeAuthUserDeleteRequest({ name })];
const setPassword = (name: string, more: object = { hashedPassword: btoa("new") }): Entry => [
  RequestKind.authUserChangePassword,
  encodeAuthUserChangePasswordRequest({ name, ...more }),
];
const grantRole = (user: string, role: string): Entry => [
  RequestKind.authUserGrantRole,
  encodeAuthUserGrantRoleRequest({ user, role }),
];
const revokeRole = (name: string, role: string): Entry => [
  RequestKind.authUserRevokeRole,
  encodeAuthUserRevokeRoleRequest({ name, role }),
];
const addRole = (name: string): Entry => [RequestKind.authRoleAdd, encodeAuthRoleAddRequest({ name })];
const deleteRole = (role: string): Entry => [RequestKind.authRoleDelete, encodeAuthRoleDeleteRequest({ role })];
const permit = (name: string, permType: number, key: string, end = ""): Entry => [
  RequestKind.authRoleGrantPermission,
  encodeAuthRoleGrantPermissionRequest({ name, perm: { permType, key: b(key), rangeEnd: b(end) } }),
];
const forbid = (role: string, key: string, end = ""): Entry => [
  RequestKind.authRoleRevokePermission,
  encodeAuthRoleRevokePermissionRequest({ role, key: b(key), rangeEnd: b(end) }),
];
const noPassword = { options: { noPassword: true } };

/** The keys of the leases 1, 2 and 3. The slot of a key is its position. */
const leased = [["stray"], ["b", "w"], ["b", "r"], []];

function empty() {
  const tables = memoryTables();
  const membership = { clusterVersion: "3.6.0" };
  const leaseReads: LeaseId[] = [];
  const leases = {
    slotsOf: (id: LeaseId) => {
      leaseReads.push(id);
      return [...(leased[Number(id)]?.keys() ?? [])];
    },
    keyAt: (slot: number, id: LeaseId) => b(leased[Number(id)]?.[slot] ?? ""),
  } as unknown as Leases;
  const time = { nowMs: 0 };
  const options = {
    tokenTtlMs: 100,
    nowMs: () => time.nowMs,
    hashPassword: (typed: Uint8Array) => `hash of ${utf8Decode(typed)}`,
  };
  const open = (): AuthStore => new AuthStore(tables, leases, membership, options);
  const auth = open();
  const apply = ([kind, body]: Entry, who: Requester = auth.root) =>
    applyAuthChange(auth, { origin: 0, serial: 0, kind, body, ...who }, options);
  return {
    auth,
    tables,
    membership,
    leaseReads,
    time,
    open,
    apply,
    applyAll: (...entries: Entry[]) =>
      expect(entries.map((entry) => apply(entry))).toEqual(entries.map(() => undefined)),
    as: (username: string): Requester => ({ username, authRevision: auth.revision }),
    logIn: (name: string, simpleToken = name) =>
      applyLogin(auth, encodeInternalAuthenticateRequest({ name, simpleToken }), 7),
    permissions: (role: string) =>
      auth.roles
        .get(role)
        ?.permissions.map(({ type, key, rangeEnd }) => `${type} ${utf8Decode(key)}-${utf8Decode(rangeEnd)}`),
    rows: () => [auth.isEnabled, auth.revision, auth.users.all(), auth.roles.all()],
  };
}

/** ann may read `[r, s)`, write `[w, x)`, and do both in `[b, c)`. */
function enabled() {
  const store = empty();
  store.applyAll(
    ...[
      addUser("root"),
      grantRole("root", "root"),
      addUser("ann"),
      addUser("cert", noPassword),
      addRole("app"),
      addRole("other"),
    ],
    ...[permit("app", READ, "r", "s"), permit("app", WRITE, "w", "x"), permit("app", READWRITE, "b", "c")],
    ...[grantRole("ann", "app"), enable],
  );
  return store;
}

describe("changes of users and roles", () => {
  const tooLong = "n".repeat(32_769);

  test.each<[string, Entry, string | undefined]>([
    ["enabling authentication again", enable, undefined],
    ["granting a role again", grantRole("ann", "app"), undefined],
    ["a new user without a name", addUser(""), "userEmpty"],
    ["a new user with a name of 32,769 bytes", addUser(tooLong), "requestTooLarge"],
    ["a new user with a taken name", addUser("ann"), "userAlreadyExist"],
    ["a new user with a malformed hash", addUser("bob", { hashedPassword: "?" }), "noPasswordUser"],
    ["deleting the user root", deleteUser("root"), "invalidAuthMgmt"],
    ["deleting an unknown user", deleteUser("bob"), "userNotFound"],
    ["a password for an unknown user", setPassword("bob"), "userNotFound"],
    ["a new password with a malformed hash", setPassword("ann", { hashedPassword: "?" }), "noPasswordUser"],
    ["granting a role to an unknown user", grantRole("bob", "none"), "userNotFound"],
    ["granting an unknown role", grantRole("ann", "none"), "roleNotFound"],
    ["revoking the role root from the user root", revokeRole("root", "root"), "invalidAuthMgmt"],
    ["revoking a role from an unknown user", revokeRole("bob", "app"), "userNotFound"],
    ["revoking the role root from a user without it", revokeRole("ann", "root"), "roleNotGranted"],
    ["revoking a role that root does not have", revokeRole("root", "app"), "roleNotGranted"],
    ["a new role without a name", addRole(""), "roleEmpty"],
    ["a new role with a name of 32,769 bytes", addRole(tooLong), "requestTooLarge"],
    ["a new role with a taken name", addRole("app"), "roleAlreadyExist"],
    ["deleting the role root", deleteRole("root"), "invalidAuthMgmt"],
    ["deleting an unknown role", deleteRole("none"), "roleNotFound"],
    [
      "a grant without a permission",
      [RequestKind.authRoleGrantPermission, encodeAuthRoleGrantPermissionRequest({ name: "app" })],
      "permissionNotGiven",
    ],
    ["a permission without a key", permit("app", READ, ""), "invalidAuthMgmt"],
    ["a permission for an empty range", permit("none", READ, "b", "b"), "invalidAuthMgmt"],
    ["a permission for an unknown role", permit("none", READ, "k"), "roleNotFound"],
    ["revoking a permission of an unknown role", forbid("none", "r", "s"), "roleNotFound"],
    ["revoking a permission with another end", forbid("app", "r", "t"), "permissionNotGranted"],
    ["revoking a permission with another key", forbid("app", "q", "s"), "permissionNotGranted"],
  ])("%s changes neither users, roles nor their revision", (_what, entry, denial) => {
    const { apply, rows } = enabled();
    const before = rows();
    expect(apply(entry)).toBe(denial);
    expect(rows()).toEqual(before);
  });

  test("authentication can be enabled only when the user root has the role root", () => {
    const { auth, apply, applyAll, tables } = empty();
    expect([apply(disable), apply(enable), auth.revision]).toEqual([undefined, "rootUserNotExist", 1]);
    applyAll(addUser("root"));
    expect([apply(enable), auth.isEnabled, usesAuthentication(tables)]).toEqual(["rootRoleNotExist", false, false]);
    expect(auth.root).toEqual({ username: "", authRevision: 0 });
    applyAll(grantRole("root", "root"), enable);
    expect([auth.isEnabled, usesAuthentication(tables), auth.root]).toEqual([
      true,
      true,
      { username: "root", authRevision: 3 },
    ]);
    applyAll(disable);
    expect([auth.isEnabled, usesAuthentication(tables), auth.revision]).toEqual([false, false, 4]);
  });

  test("the user and the role root can be removed while authentication is off", () => {
    const { auth, applyAll } = enabled();
    applyAll(disable, addRole("root"), revokeRole("root", "root"), deleteRole("root"), deleteUser("root"));
    expect([auth.users.get("root"), auth.roles.get("root")]).toEqual([undefined, undefined]);
  });

  test("only an administrator changes users and roles", () => {
    const { auth, apply, applyAll, as } = enabled();
    expect([anonymous, as("ann"), as("bob")].map((who) => apply(addRole("new"), who))).toEqual([
      "userEmpty",
      "permissionDenied",
      "userNotFound",
    ]);
    expect(auth.roles.get("new")).toBeUndefined();
    const old = as("ann");
    applyAll(grantRole("ann", "root"));
    expect(apply(addRole("new"), old)).toBeUndefined();
    applyAll(revokeRole("ann", "root"));
    expect(apply(deleteRole("new"), as("ann"))).toBe("permissionDenied");
  });

  test("users and roles can have names of 32,768 bytes", () => {
    empty().applyAll(addUser(tooLong.slice(1)), addRole(tooLong.slice(1)));
  });

  test.each([
    ["a hash", { hashedPassword: btoa("given") }, "given"],
    ["a hash and a password", { hashedPassword: btoa("given"), password: "p" }, "given"],
    ["only a password, as from etcd 3.4", { password: "p" }, "hash of p"],
    ["no secret", {}, ""],
    ["options that allow a password", { options: { noPassword: false }, password: "p" }, "hash of p"],
  ])("an entry with %s sets the hash of a new or a present user", (_what, secret, hash) => {
    const { auth, applyAll } = enabled();
    applyAll(addUser("bob", secret), setPassword("ann", secret));
    expect(auth.users.get("bob")).toEqual({ name: "bob", hash, roles: [], hasNoPassword: false });
    expect(auth.users.get("ann")).toEqual({ name: "ann", hash, roles: ["app"], hasNoPassword: false });
  });

  test("a user without a password never gets one", () => {
    const { auth, applyAll } = empty();
    const expected = { name: "cert", hash: "", roles: [], hasNoPassword: true };
    applyAll(addUser("cert", { ...noPassword, password: "p" }));
    expect(auth.users.get("cert")).toEqual(expected);
    applyAll(setPassword("cert"));
    expect(auth.users.get("cert")).toEqual(expected);
  });

  test("the roles of a user stay sorted, and a deleted role leaves every user", () => {
    const { auth, applyAll } = enabled();
    const roles = () => auth.users.all().map(({ name, roles }) => `${name}: ${roles.join()}`);
    applyAll(grantRole("root", "other"), grantRole("root", "app"), grantRole("ann", "other"));
    expect(roles()).toEqual(["ann: app,other", "cert: ", "root: app,other,root"]);
    applyAll(revokeRole("root", "other"), deleteRole("app"));
    expect(roles()).toEqual(["ann: other", "cert: ", "root: root"]);
    expect(auth.roles.all()).toEqual([{ name: "other", permissions: [] }]);
  });

  test("a grant replaces only the first permission with its key, as in etcd", () => {
    const { applyAll, permissions } = enabled();
    applyAll(permit("app", WRITE, "r", "s"), permit("app", READ, "r", "t"), permit("app", WRITE, "r", "t"));
    expect(permissions("app")).toEqual(["2 b-c", "1 r-s", "0 r-t", "1 r-t", "1 w-x"]);
    applyAll(forbid("app", "r", "t"));
    expect(permissions("app")).toEqual(["2 b-c", "1 r-s", "1 w-x"]);
  });

  test("the rows of users and roles have the bytes that etcd writes", () => {
    const { tables, applyAll } = enabled();
    applyAll(permit("other", READ, "k"), permit("other", -1, "l", "m"));
    const user = (name: string, password: string, roles: string[], isWithout: boolean) =>
      authpb.encodeUser({ name: b(name), password: b(password), roles, options: { noPassword: isWithout } });
    const keyPermission = [
      { permType: READ, key: b("k"), rangeEnd: emptyBytes },
      { permType: -1, key: b("l"), rangeEnd: b("m") },
    ];
    expect(tables.authUsers.get(b("ann"))).toEqual(user("ann", "hash", ["app"], false));
    expect(tables.authUsers.get(b("cert"))).toEqual(user("cert", "", [], true));
    expect(tables.authRoles.get(b("other"))).toEqual(authpb.encodeRole({ name: b("other"), keyPermission }));
    expect(tables.auth.get(b("authEnabled"))).toEqual(Uint8Array.of(1));
    expect(tables.auth.get(b("authRevision"))).toEqual(Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 13));
  });

  test("a restart keeps authentication, and a revision of several bytes", () => {
    const { auth, open } = enabled();
    while (auth.revision < 258) auth.onChange();
    expect([open().isEnabled, open().revision, open().users.all()]).toEqual([true, 258, auth.users.all()]);
  });

  test("a role keeps its permissions when the page of its row is overwritten", () => {
    const { auth, tables } = enabled();
    const role = auth.roles.get("app");
    tables.authRoles.get(b("app"))?.fill(0);
    expect(role?.permissions[0]).toEqual({ type: READWRITE, key: b("b"), rangeEnd: b("c") });
  });

  test("an entry can have a name that is not UTF-8, repeated fields, unknown fields and wrong wire types", () => {
    const { auth, applyAll } = empty();
    const first = [0x0a, 1, 0x61];
    const last = [0x0a, 1, 0xff];
    const asNumber = [0x08, 5];
    const fixed32 = [0x4d, 0x0a, 1, 0x62, 0];
    const options = [0x1a, 6, 0x08, 0, 0x08, 1, 0x0a, 0];
    applyAll([
      RequestKind.authUserAdd,
      Uint8Array.from([...first, ...last, ...asNumber, ...fixed32, 0x1a, 0, ...options, 0x18, 0]),
    ]);
    expect(auth.users.all()).toEqual([{ name: "\xff", hash: "", roles: [], hasNoPassword: true }]);
  });

  test("a row with a number in place of a role, and bytes in place of a flag, has neither", () => {
    const { auth, tables } = empty();
    tables.authUsers.put(b("a"), Uint8Array.of(0x0a, 1, 0x61, 0x18, 5, 0x22, 2, 0x0a, 0));
    expect(auth.users.get("a")).toEqual({ name: "a", hash: "", roles: [], hasNoPassword: false });
  });

  test("reads and logins are no changes of users and roles", () => {
    const kinds = [RequestKind.authRoleAdd, RequestKind.authUserGet, RequestKind.authenticate, RequestKind.put];
    expect(kinds.map(isAuthChange)).toEqual([true, false, false, false]);
  });

  test("a request that a member could not apply is refused before it is committed", () => {
    const check =
      ([kind, body]: Entry) =>
      () =>
        checkAuthRequest(body, kind);
    const withBroken = ([kind, body]: Entry, tag: number): Entry => [
      kind,
      concatBytes([body, Uint8Array.of(tag, 1, 0x0a)]),
    ];
    expect(check(addRole("n".repeat(256 * 1024 - 4)))).not.toThrow();
    expect(check(addRole("n".repeat(256 * 1024 - 3)))).toThrow("too long");
    expect(check([RequestKind.authRoleAdd, Uint8Array.of(0x0a, 5)])).toThrow(ProtoError);
    expect(check(withBroken(addUser("u"), 0x1a))).toThrow(ProtoError);
    expect(check(withBroken(permit("r", READ, "k"), 0x12))).toThrow(ProtoError);
    expect(check(withBroken(withBroken(forbid("r", "k"), 0x12), 0x1a))).not.toThrow();
  });

  test("base64 is decoded as in Go", () => {
    const all = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte));
    for (const text of ["", "a", "ab", "abc", all]) expect(decodeGoBase64(btoa(text))).toBe(text);
    expect(decodeGoBase64("YW\r\nJj\n")).toBe("abc");
    for (const text of ["YQ", "YQ=", "Y===", "Y=Q=", "YW-j", "!WJj"]) expect(decodeGoBase64(text)).toBeUndefined();
  });
});

describe("permissions", () => {
  const denied = "permissionDenied";
  const put = (key: string, more: object = {}) => ({ ...newPutRequest(), key: b(key), ...more });
  const deletion = (key: string, end: string, prevKv = false) => ({
    ...newDeleteRangeRequest(),
    key: b(key),
    rangeEnd: b(end),
    prevKv,
  });
  const txn = (parts: Partial<TxnRequest>): TxnRequest => ({ ...newTxnRequest(), ...parts });
  const op = (parts: Partial<RequestOp>): RequestOp => ({ ...newRequestOp(), ...parts });
  const get = (key: string, end = "") => op({ requestRange: { ...newRangeRequest(), key: b(key), rangeEnd: b(end) } });
  const compare = (key: string, end = "") => ({ ...newCompare(), key: b(key), rangeEnd: b(end) });

  test("everybody may do everything while authentication is off", () => {
    const { auth } = empty();
    expect([
      auth.checkUser(anonymous),
      auth.checkAdmin(anonymous),
      auth.checkKeys(anonymous, "write", b("k")),
      auth.checkLease(anonymous, "write", 1n as LeaseId),
      auth.checkTxn(anonymous, txn({ success: [get("k")] })),
    ]).toEqual(Array(5).fill(undefined));
  });

  test("a user reads and writes the keys that the types of the permissions allow, and root all", () => {
    const { auth, as, applyAll } = enabled();
    applyAll(permit("app", 3, "z"));
    const keys = (name: string, access: "read" | "write") =>
      ["b", "r", "w", "z"].filter((key) => auth.checkKeys(as(name), access, b(key)) === undefined).join("");
    expect(["ann", "root", "cert", "bob"].map((name) => [keys(name, "read"), keys(name, "write")])).toEqual([
      ["br", "bw"],
      ["brwz", "brwz"],
      ["", ""],
      ["", ""],
    ]);
    applyAll(permit("other", READ, "z"), grantRole("ann", "other"), forbid("app", "b", "c"));
    expect([keys("ann", "read"), keys("ann", "write")]).toEqual(["rz", "w"]);
  });

  test("a request without a user, or from before the last change of users and roles, is refused", () => {
    const { auth, as, applyAll } = enabled();
    const old = as("ann");
    applyAll(addRole("new"));
    expect(
      [anonymous, old, as("ann"), as("bob")].map((who) => [auth.checkUser(who), auth.checkKeys(who, "read", b("r"))]),
    ).toEqual([
      ["userEmpty", "userEmpty"],
      [undefined, "authOldRevision"],
      [undefined, undefined],
      [undefined, denied],
    ]);
  });

  test.each([
    ["a writable key", put("w"), undefined],
    ["a readable key", put("r"), denied],
    ["a writable key that returns its value", put("w", { prevKv: true }), denied],
    ["a readable and writable key that returns its value", put("b", { prevKv: true }), undefined],
    ["a key with a lease of writable keys", put("w", { lease: 1n }), undefined],
    ["a key with a lease of a key that is not writable", put("w", { lease: 2n }), denied],
    ["a key with a lease without keys", put("w", { lease: 3n }), undefined],
  ])("a put of %s is judged alike alone and in a transaction", (_what, requestPut, denial) => {
    const { auth, as } = enabled();
    expect(auth.checkPut(as("ann"), requestPut)).toBe(denial);
    expect(auth.checkTxn(as("ann"), txn({ success: [op({ requestPut })] }))).toBe(denial);
  });

  test.each([
    ["a writable range", deletion("w", "x"), undefined],
    ["more than the writable range", deletion("w", "y"), denied],
    ["a readable range", deletion("r", "s"), denied],
    ["a writable range that returns its values", deletion("w", "x", true), denied],
    ["a readable and writable range that returns its values", deletion("b", "c", true), undefined],
  ])("a deletion of %s is judged alike alone and in a transaction", (_what, requestDeleteRange, denial) => {
    const { auth, as } = enabled();
    expect(auth.checkDelete(as("ann"), requestDeleteRange)).toBe(denial);
    expect(auth.checkTxn(as("ann"), txn({ failure: [op({ requestDeleteRange })] }))).toBe(denial);
  });

  test.each([
    [
      "only permitted parts",
      txn({ compare: [compare("r", "s")], success: [get("r", "s"), op({})], failure: [get("b")] }),
      undefined,
    ],
    [
      "a comparison of a key that is not readable",
      txn({ compare: [compare("w"), compare("r")], success: [get("r")] }),
      denied,
    ],
    ["a comparison of too long a range", txn({ compare: [compare("r", "t")] }), denied],
    ["a forbidden read after success", txn({ success: [get("r", "t"), get("r")], failure: [get("r")] }), denied],
    ["a forbidden read after failure", txn({ success: [get("r")], failure: [get("w"), get("r")] }), denied],
    ["a permitted inner transaction", txn({ success: [op({ requestTxn: txn({ failure: [get("r")] }) })] }), undefined],
    ["a forbidden inner transaction", txn({ success: [op({ requestTxn: txn({ failure: [get("w")] }) })] }), denied],
    [
      "a forbidden second put with the same lease",
      txn({ success: ["w", "r"].map((key) => op({ requestPut: put(key, { lease: 1n }) })) }),
      denied,
    ],
  ])("a transaction with %s is judged as a whole", (_what, request, denial) => {
    const { auth, as } = enabled();
    expect(auth.checkTxn(as("ann"), request)).toBe(denial);
  });

  test("the keys of a lease are read once for a whole transaction, and never for an administrator", () => {
    const { auth, as, leaseReads } = enabled();
    const withLease = op({ requestPut: put("w", { lease: 1n }) });
    const request = txn({
      success: [withLease, withLease],
      failure: [op({ requestTxn: txn({ success: [withLease] }) })],
    });
    expect([auth.checkTxn(as("ann"), request), auth.checkTxn(as("root"), request), leaseReads]).toEqual([
      undefined,
      undefined,
      [1n],
    ]);
    expect([1n, 2n].map((id) => auth.checkLease(as("ann"), "read", id as LeaseId))).toEqual([denied, undefined]);
  });

  test("an empty range is judged as the version of the cluster does, also directly after an upgrade", () => {
    const { auth, as, applyAll, membership } = enabled();
    applyAll(...["z", "c", "d"].map((end) => permit("other", READ, "b", end)), grantRole("cert", "other"));
    const verdicts = ["", "3.6.0", "3.7.0", "3.8.0", "3.6.0"].map((version) => {
      membership.clusterVersion = version;
      return auth.checkKeys(as("cert"), "read", b("cc"), b("a"));
    });
    expect(verdicts).toEqual([denied, denied, undefined, undefined, denied]);
  });
});

describe("simple tokens", () => {
  test("a login needs authentication, and a user with a password", () => {
    expect(empty().logIn("ann")).toBe("authNotEnabled");
    const { auth, logIn } = enabled();
    expect(["ann", "bob", "cert"].map((name) => [logIn(name), auth.tokens.use(`${name}.7`)])).toEqual([
      [undefined, "ann"],
      ["authFailed", undefined],
      ["authFailed", undefined],
    ]);
  });

  test("a token ends with the index of its entry or of the one before, and has no other dot", () => {
    const { auth, logIn } = enabled();
    for (const letters of ["abc", "a.b", ""]) logIn("ann", letters);
    const tokens = ["abc.5", "abc.6", "abc.7", "abc.8", "a.b.7", ".7"];
    expect(tokens.filter((token) => auth.tokens.use(token) === "ann")).toEqual(["abc.6", "abc.7"]);
    expect(["abc.12", "abc.0", "abc", "abc.", "abc.1x", "a.b.1"].map(indexOfToken)).toEqual([
      12,
      0,
      ...Array(4).fill(undefined),
    ]);
  });

  test("each use prolongs a token, and it ends after its time without a use", () => {
    const { auth, logIn, time } = enabled();
    time.nowMs = 1000;
    logIn("ann");
    const users = [1100, 1200, 1301, 1302].map((nowMs) => {
      time.nowMs = nowMs;
      return auth.tokens.use("ann.7");
    });
    expect(users).toEqual(["ann", "ann", undefined, undefined]);
  });

  test.each<[string, Entry, (string | undefined)[]]>([
    ["a new password ends the tokens of its user", setPassword("ann"), [undefined, "root"]],
    ["the deletion of a user ends the tokens of this user", deleteUser("ann"), [undefined, "root"]],
    ["disabling authentication ends all tokens", disable, [undefined, undefined]],
    ["revoking a role ends no token", revokeRole("ann", "app"), ["ann", "root"]],
  ])("%s", (_what, entry, users) => {
    const { auth, logIn, applyAll } = enabled();
    logIn("ann");
    logIn("root");
    applyAll(entry);
    expect(["ann.7", "root.7"].map((token) => auth.tokens.use(token))).toEqual(users);
  });

  test("many logins free the memory of ended tokens again and again, and keep the others", () => {
    let nowMs = 0;
    const tokens = new SimpleTokens(100, () => nowMs);
    const logInAt = (atMs: number, prefix: string, count: number): void => {
      nowMs = atMs;
      for (let i = 0; i < count; i++) tokens.add(`${prefix}${i}`, 7, "ann");
    };
    // An ended token that is still in memory would be valid at an earlier time.
    const held = (): string[] => {
      nowMs = 0;
      return ["a", "b", "c"].filter((prefix) => tokens.use(`${prefix}0.7`) !== undefined);
    };
    logInAt(1000, "a", 1);
    logInAt(1001, "b", 511);
    logInAt(1101, "c", 1);
    expect(held()).toEqual(["b", "c"]);
    logInAt(2000, "d", 510);
    expect(held()).toEqual(["b", "c"]);
    logInAt(2000, "e", 1);
    expect(held()).toEqual([]);
  });

  test("a state machine that serves no clients keeps its tokens, and hashes no password", () => {
    const tokens = new SimpleTokens(offlineAuth.tokenTtlMs, () => offlineAuth.nowMs());
    tokens.add("abc", 7, "ann");
    expect([tokens.use("abc.7"), offlineAuth.hashPassword(b("p"))]).toEqual(["ann", ""]);
  });
});

describe("rights after a change", () => {
  const names = Array.from({ length: 20 }, (_, i) => `user ${i}`);

  /** Each user has the role `app`, and the first ten have one of their own too. All have read a key. */
  function crowded() {
    const store = enabled();
    for (const name of names) store.applyAll(addUser(name), grantRole(name, "app"));
    for (const name of names.slice(0, 10)) store.applyAll(addRole(name), grantRole(name, name));
    const readers = (key: string) =>
      names.filter((name) => store.auth.checkKeys(store.as(name), "read", b(key)) === undefined);
    expect(readers("r")).toEqual(names);
    return { ...store, readers };
  }

  test.each<[string, Entry, string, string[], number]>([
    ["a permission of an unused role", permit("other", READ, "k"), "k", [], 0],
    ["a permission of one user's role", permit("user 3", READ, "k"), "k", ["user 3"], 2],
    ["a permission of the role of all", forbid("app", "r", "s"), "r", [], 21],
    ["the deletion of that role", deleteRole("app"), "r", [], 10],
    ["a revoked role", revokeRole("user 0", "app"), "r", names.slice(1), 1],
    ["the role root", grantRole("user 15", "root"), "k", ["user 15"], 0],
    ["the deletion of a user", deleteUser("user 19"), "r", names.slice(0, 19), 0],
    ["a new user", addUser("new"), "r", names, 0],
  ])("after %s, only the changed rights are built again, once for equal roles", (_, change, key, expected, reads) => {
    const { auth, applyAll, readers } = crowded();
    applyAll(change);
    const readRole = vi.spyOn(auth.roles, "get");
    expect(readers(key)).toEqual(expected);
    expect(readRole).toHaveBeenCalledTimes(reads);
  });

  test("a user or a role that is added again under its old name has none of its old rights", () => {
    const { applyAll, readers } = crowded();
    applyAll(deleteUser("user 0"), addUser("user 0"));
    expect(readers("r")).toEqual(names.slice(1));
    applyAll(deleteRole("app"), addRole("app"), grantRole("user 15", "app"));
    expect(readers("r")).toEqual([]);
  });
});
