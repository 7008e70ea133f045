import {
  AuthMethods,
  decodeAuthenticateResponse,
  decodeAuthUserAddRequest,
  decodeAuthUserChangePasswordRequest,
  KvError,
  methodSchemas,
} from "@quorate/api";
import { type LogFields, noMember, utf8Encode } from "@quorate/base";
import type { Access } from "@quorate/calls";
import { Metadata } from "@quorate/grpc";
import type { Member } from "@quorate/member";
import { anonymous, type AuthStore, RequestKind, type Requester } from "@quorate/state";
import { describe, expect, test, vi } from "vitest";
import { requestFromJson } from "../gateway/from-json.ts";
import { schemaOf } from "../gateway/schema.ts";
import { responseToJson } from "../gateway/to-json.ts";
import { ServedMember } from "../testing/served-member.ts";
import { hashPassword, runJob } from "./bcrypt.ts";
import { type JwtTokens, openJwt } from "./jwt.ts";
import { admitHttpAdmin } from "./login.ts";
import type { Passwords } from "./passwords.ts";
import { type CallCredentials, Users } from "./users.ts";

const hash = hashPassword("p:w", 4);
const newJwt = (): Promise<JwtTokens> =>
  openJwt(new Map(Object.entries({ "sign-method": "HS256", "priv-key": "secret" })), utf8Encode, () => 0);
const codeOf = (error: { code?: string }): string | undefined => error.code;

/** root and ann have the password `p:w`, and the tokens `root.1` and `ann.1`. */
async function started(jwt?: JwtTokens) {
  const warnings: unknown[] = [];
  const log = (level: string, text: string, fields?: LogFields) => {
    if (level === "warn") warnings.push([text, fields]);
  };
  const served = await ServedMember.start([], { log }, jwt);
  const { auth } = served.member.stateMachine;
  auth.roles.put({ name: "app", permissions: [] });
  for (const [name, role] of Object.entries({ root: "root", ann: "app" })) {
    auth.users.put({ name, hash, roles: [role], hasNoPassword: false });
    auth.tokens.add(name, 1, name);
  }
  auth.users.put({ name: "cert", hash: "", roles: [], hasNoPassword: true });
  auth.setEnabled(true);
  warnings.length = 0;
  /** Returns the response without its header, or the text of the error. */
  const ask = async (method: keyof typeof AuthMethods, request: object = {}, token = "root.1") => {
    const [from = "", to = ""] = methodSchemas[AuthMethods[method]] ?? [];
    const metadata = token === "" ? new Metadata() : new Metadata().add("token", token);
    const call = served.begin(AuthMethods[method], requestFromJson(schemaOf(from), request), metadata);
    await served.clock.runUntil(() => call.answer !== undefined, "an answer");
    if (call.answer instanceof Error) return call.answer.message.replace("etcdserver: ", "");
    const { header, ...rest } = JSON.parse(responseToJson(schemaOf(to), call.answer as Uint8Array));
    expect(header.revision).toBe("1");
    return rest;
  };
  return { served, auth, ask, warnings, member: served.member };
}

describe("identifying the user of a call", () => {
  const callWith = (headers: Record<string, string>, commonName?: string): CallCredentials => ({
    peer: { address: "10.0.0.9", commonName },
    metadata: { get: (name) => headers[name] },
  });

  /** A member that has applied entry 10. `state.missed` is what it learns when it catches up. */
  async function lagging(jwt?: JwtTokens, usesCertificates = true) {
    const { auth } = await started();
    const state = { catchUps: 0, missed: (): void => undefined };
    const whenLinearizable = async (): Promise<void> => {
      state.catchUps += 1;
      await Promise.resolve();
      state.missed();
    };
    const member = { stateMachine: { auth }, lead: 1n, applied: 10, whenLinearizable };
    const users = new Users(member as unknown as Member, jwt, usesCertificates);
    const admitted = (call: CallCredentials, access: Access) =>
      Promise.resolve(users.admit(call, access)).then(({ username }) => username, codeOf);
    return { auth, state, member, users, admitted };
  }

  test("a token names the user, else a client certificate that is not that of a gateway", async () => {
    const { users, auth, member } = await lagging();
    const calls = [
      callWith({ token: "ann.1", authorization: "root.1" }, "cert"),
      callWith({ authorization: "Bearer root.1" }),
      callWith({}, "é"),
      callWith({ "grpcgateway-accept": "" }, "root"),
      callWith({}),
    ];
    const named = ["ann", "root", "\xc3\xa9"].map((username) => ({ username, authRevision: auth.revision }));
    expect(calls.map((call) => users.identify(call))).toEqual([...named, anonymous, anonymous]);
    expect(new Users(member as unknown as Member, undefined, false).identify(callWith({}, "root"))).toEqual(anonymous);
    expect(() => users.identify(callWith({ token: "none.1" }, "root"))).toThrow("invalid auth token");
    auth.setEnabled(false);
    expect([calls[0], callWith({ token: "none.1" })].map((call) => users.identify(call as CallCredentials))).toEqual([
      anonymous,
      anonymous,
    ]);
  });

  test.for([
    [{}, "root"],
    [{ "sec-fetch-mode": "cors" }, "root"],
    [{ origin: "https://example.com" }, "userEmpty"],
    [{ origin: "billing" }, "root"],
    [{ origin: "billing", "sec-fetch-site": "cross-site" }, "userEmpty"],
    [{ origin: "null" }, "userEmpty"],
    [{ origin: "" }, "userEmpty"],
    [{ "sec-fetch-site": "same-origin" }, "userEmpty"],
    [{ origin: "https://example.com", authorization: "root.1" }, "root"],
  ])("root's certificate with the headers %j gives %s, over gRPC and over HTTP", async ([headers, result]) => {
    const { users, admitted } = await lagging();
    const call = callWith(headers, "root");
    const overHttp = admitHttpAdmin(users, {}, { header: call.metadata.get, peer: call.peer }).then(
      () => "root",
      codeOf,
    );
    expect([await admitted(call, "admin"), await overHttp]).toEqual([result, result]);
  });

  test("each kind of access admits its users, and a permitted call does not wait", async () => {
    const { admitted, users } = await lagging();
    const calls = [{}, { token: "none.1" }, { token: "ann.1" }, { token: "root.1" }].map((headers) =>
      callWith(headers),
    );
    const row = (access: Access) => Promise.all(calls.map((call) => admitted(call, access)));
    expect(await row("anybody")).toEqual(["", "", "", ""]);
    expect(await row("handler")).toEqual(["", "", "ann", "root"]);
    expect(await row("keys")).toEqual(["", "invalidAuthToken", "ann", "root"]);
    expect(await row("user")).toEqual(["userEmpty", "invalidAuthToken", "ann", "root"]);
    expect(await row("admin")).toEqual(["userEmpty", "invalidAuthToken", "permissionDenied", "root"]);
    expect(users.admit(callWith({ token: "root.1" }), "admin")).toMatchObject({ username: "root" });
  });

  test("a member catches up before it refuses a token or a role that another member may just have issued", async () => {
    const { admitted, auth, state } = await lagging();
    state.missed = () => auth.tokens.add("new", 11, "ann");
    for (const token of ["old.9", "junk"]) expect(await admitted(callWith({ token }), "user")).toBe("invalidAuthToken");
    expect([state.catchUps, await admitted(callWith({ token: "new.10" }), "user"), state.catchUps]).toEqual([
      0,
      "ann",
      1,
    ]);
    state.missed = () => {
      auth.users.put({ name: "ann", hash, roles: ["root"], hasNoPassword: false });
      auth.onChange();
    };
    expect(await admitted(callWith({ token: "ann.1" }), "admin")).toBe("ann");
  });

  test("a member without a quorum refuses a call by what it knows", async () => {
    const { admitted, state, member } = await lagging();
    state.missed = () => {
      throw new Error("timeout");
    };
    expect(await admitted(callWith({ token: "ann.1" }), "admin")).toBe("permissionDenied");
    member.lead = noMember;
    expect([await admitted(callWith({ token: "ann.1" }), "admin"), state.catchUps]).toEqual(["permissionDenied", 1]);
  });

  test("a member with JWT verifies a new token without catching up, and takes no simple token", async () => {
    const jwt = await newJwt();
    const { admitted, state } = await lagging(jwt);
    const token = await jwt.sign({ username: "ann", authRevision: 1 });
    expect([await admitted(callWith({ token }), "user"), state.catchUps]).toEqual(["ann", 0]);
    expect([await admitted(callWith({ token: "ann.1" }), "user"), await admitted(callWith({}), "user")]).toEqual([
      "invalidAuthToken",
      "userEmpty",
    ]);
  });

  test("a JSON web token of a deleted user admits no call", async () => {
    const jwt = await newJwt();
    const { admitted, auth } = await lagging(jwt);
    const call = callWith({ token: await jwt.sign({ username: "ann", authRevision: 1 }, hash) });
    auth.onChange();
    expect(await admitted(call, "user")).toBe("ann");
    auth.users.delete("ann");
    expect(await admitted(call, "user")).toBe("invalidAuthToken");
  });

  test("an open call with a certificate outlasts `auth enable` and a new password", async () => {
    const { users, auth } = await lagging();
    auth.setEnabled(false);
    const find = users.lasting(callWith({}, "ann"));
    auth.setEnabled(true);
    auth.users.put({ name: "ann", hash: "other", roles: [], hasNoPassword: false });
    expect(find()?.username).toBe("ann");
  });

  test("a call is identified again only after a change of users or roles", async () => {
    const { users, auth } = await lagging();
    const call = callWith({ token: "ann.1" });
    const first = users.identify(call);
    auth.onChange();
    const second = users.current(call, first);
    expect(second).toEqual({ username: "ann", authRevision: first.authRevision + 1 });
    auth.tokens.end();
    expect(users.current(call, second)).toBe(second);
  });

  test("a check of permissions is repeated once, after the member has caught up", async () => {
    const { users, auth, state } = await lagging();
    const call = callWith({ token: "ann.1" });
    const needs = (revision: number) => (_auth: AuthStore, who: Requester) =>
      who.authRevision >= revision ? undefined : "permissionDenied";
    state.missed = () => auth.onChange();
    expect([await users.permitted(call, needs(1)), state.catchUps]).toEqual([{ username: "ann", authRevision: 1 }, 0]);
    expect(await users.permitted(call, needs(2))).toEqual({ username: "ann", authRevision: 2 });
    expect(await users.permitted(call, needs(4)).catch(codeOf)).toBe("permissionDenied");
  });

  test("an HTTP request for administrators takes a token, or a name and a password", async () => {
    const { users, auth } = await lagging();
    const passwords = { matches: async (password: string, hash: string) => runJob({ password, hash }) } as Passwords;
    const { signal } = new AbortController();
    const verdict = (authorization?: string, commonName?: string) =>
      admitHttpAdmin(users, passwords, {
        header: (name) => ({ authorization })[name],
        peer: { address: "", commonName },
        signal,
      }).then(() => "ok", codeOf);
    const basic = (text: string) => verdict(`basic ${btoa(text)}`);
    expect(await Promise.all([verdict("root.1"), verdict("ann.1"), verdict(), verdict(undefined, "root")])).toEqual([
      "ok",
      "permissionDenied",
      "userEmpty",
      "ok",
    ]);
    expect(await Promise.all(["root:p:w", "root:p", "ann:p:w", "bob:p:w"].map(basic))).toEqual([
      "ok",
      "authFailed",
      "permissionDenied",
      "authFailed",
    ]);
    auth.setEnabled(false);
    expect(await basic("root:wrong")).toBe("ok");
  });
});

describe("the service Auth", () => {
  const denied = "permission denied";
  const failedLogin = "authentication failed, invalid user ID or password";

  test("an administrator manages users, roles and permissions, and reads them", async () => {
    const { ask, auth } = await started();
    const perm = { permType: "WRITE", key: "YQ==", range_end: "Yg==" };
    const change = async (...steps: [keyof typeof AuthMethods, object][]) => {
      for (const [method, request] of steps) expect(await ask(method, request)).toEqual({});
    };
    await change(
      ["roleAdd", { name: "rôle" }],
      ["roleGrantPermission", { name: "rôle", perm }],
      ["userAdd", { name: "zoé", options: { no_password: true } }],
      ["userGrantRole", { user: "zoé", role: "rôle" }],
    );
    expect([
      await ask("userList"),
      await ask("roleList"),
      await ask("userGet", { name: "zoé" }),
      await ask("roleGet", { role: "rôle" }),
    ]).toEqual([
      { users: ["ann", "cert", "root", "zoé"] },
      { roles: ["app", "rôle"] },
      { roles: ["rôle"] },
      { perm: [perm] },
    ]);
    await change(
      ["roleRevokePermission", { role: "rôle", ...perm }],
      ["userRevokeRole", { name: "zoé", role: "rôle" }],
      ["roleDelete", { role: "rôle" }],
      ["userDelete", { name: "zoé" }],
      ["roleAdd", { name: "root" }],
    );
    expect([
      await ask("userGet", { name: "zoé" }),
      await ask("roleGet", { role: "rôle" }),
      await ask("roleGet", { role: "root" }),
    ]).toEqual([
      "user name not found",
      "role name not found",
      { perm: [{ permType: "READWRITE", range_end: "AA==" }] },
    ]);
    expect(await ask("authStatus")).toEqual({ enabled: true, authRevision: "10" });
    await change(["authDisable", {}]);
    expect([await ask("authStatus"), await ask("authenticate", { name: "root" })]).toEqual([
      { authRevision: "11" },
      "authentication is not enabled",
    ]);
    await change(["authEnable", {}]);
    expect(auth.isEnabled).toBe(true);
  });

  test("a user reads only the own user and roles, and the status only from version 3.7 on", async () => {
    const { ask, member } = await started();
    const asAnn = (method: keyof typeof AuthMethods, request = {}) => ask(method, request, "ann.1");
    expect([await asAnn("userGet", { name: "ann" }), await asAnn("roleGet", { role: "app" })]).toEqual([
      { roles: ["app"] },
      {},
    ]);
    expect([
      await asAnn("userGet", { name: "root" }),
      await asAnn("roleGet", { role: "root" }),
      await asAnn("authStatus"),
    ]).toEqual([denied, denied, denied]);
    expect(await ask("roleGet", { role: "app" }, "")).toBe("user name is empty");
    member.stateMachine.membership.setClusterVersion("3.7.0");
    expect(await asAnn("authStatus")).toMatchObject({ enabled: true });
  });

  test.each(["userList", "roleList"] as const)(
    "%s is refused if its user loses the role root while the member catches up",
    async (method) => {
      const { ask, auth, member } = await started();
      vi.spyOn(member, "whenLinearizable").mockImplementation(async () => {
        auth.users.put({ name: "root", hash, roles: [], hasNoPassword: false });
        auth.onChange();
      });
      expect(await ask(method)).toBe(denied);
    },
  );

  test("a name above 32,768 bytes or a request above 256 KiB never reaches the log", async () => {
    const { ask, member } = await started();
    const longest = "é".repeat(16_384);
    expect(await ask("roleAdd", { name: longest })).toEqual({});
    const { applied } = member;
    for (const method of ["roleAdd", "userAdd"] as const)
      expect(await ask(method, { name: `${longest}x` })).toBe("request is too large");
    expect(await ask("roleRevokePermission", { key: btoa("k".repeat(256 * 1024)) })).toMatch(/request is too long/);
    expect(member.applied).toBe(applied);
  });

  test.each([
    ["3.4.0", "new", 0],
    ["3.5.0", "", 1],
  ])(
    "in a cluster of version %s, entries and tokens have the form that its members know",
    async (version, password, before) => {
      const { ask, member } = await started();
      member.stateMachine.membership.setClusterVersion(version);
      const proposals = vi.spyOn(member, "whenProposed");
      await ask("userAdd", { name: "bob", password: "new" });
      await ask("userChangePassword", { name: "ann", password: "new" });
      const [added, changed] = proposals.mock.calls.map(([, body]) => body) as [Uint8Array, Uint8Array];
      expect([decodeAuthUserAddRequest(added).password, decodeAuthUserChangePasswordRequest(changed).password]).toEqual(
        [password, password],
      );
      for (const name of ["bob", "ann"]) {
        const { token } = await ask("authenticate", { name, password: "new" }, "");
        expect(token).toMatch(new RegExp(`^[a-zA-Z]{16}\\.${member.applied - before}$`));
        expect(await ask("userGet", { name }, token)).toBeTypeOf("object");
      }
    },
  );

  test.each(["userAdd", "userChangePassword"] as const)("%s takes the hash of a client", async (method) => {
    const { ask } = await started();
    const name = method === "userAdd" ? "bob" : "ann";
    expect(await ask(method, { name, hashedPassword: btoa(hashPassword("own", 4)) })).toEqual({});
    expect(await ask("authenticate", { name, password: "own" }, "")).toHaveProperty("token");
  });

  test.for([
    ["userAdd", { name: "bob", password: "p", options: { no_password: true } }, /no password user/],
    ["userAdd", { name: "bob", hashedPassword: "no hash" }, /invalid auth management/],
    ["userChangePassword", { name: "cert", password: "p" }, /no password user/],
    ["userChangePassword", { name: "ann", password: "p", hashedPassword: btoa(hash) }, /invalid auth management/],
    ["roleGrantPermission", { name: "app", perm: { permType: 3, key: "YQ==" } }, /invalid auth management/],
    ["roleGrantPermission", { name: "root", perm: { permType: "READ", key: "YQ==" } }, /invalid auth management/],
    ["roleRevokePermission", { role: "root", key: "YQ==" }, /invalid auth management/],
  ] as const)("%s with %j cannot have its effect, and never reaches the log", async ([method, request, text]) => {
    const { ask, member } = await started();
    const { applied } = member;
    expect([await ask(method, request), member.applied]).toEqual([expect.stringMatching(text), applied]);
  });

  test.each(["3.4.0", "3.6.0"])(
    "in a cluster of version %s, an empty password is stored as one that no member of etcd would accept either",
    async (version) => {
      const { ask, auth, member } = await started();
      member.stateMachine.membership.setClusterVersion(version);
      const proposals = vi.spyOn(member, "whenProposed");
      await ask("userAdd", { name: "bob" });
      await ask("userChangePassword", { name: "ann" });
      const [added, changed] = proposals.mock.calls.map(([, body]) => body) as [Uint8Array, Uint8Array];
      const sent = [decodeAuthUserAddRequest(added), decodeAuthUserChangePasswordRequest(changed)];
      expect(sent.map(({ password }) => password !== "")).toEqual([version === "3.4.0", version === "3.4.0"]);
      for (const name of ["bob", "ann"])
        expect(runJob({ password: "", hash: auth.users.get(name)?.hash as string })).toBe(false);
      await ask("userChangePassword", { name: "bob", password: "later" });
      expect(await ask("authenticate", { name: "bob", password: "later" }, "")).toHaveProperty("token");
    },
  );

  test.each(["", "\0", `${"\0".repeat(72)}x`])(
    "the password %j does not log in a user that was stored with an empty one",
    async (password) => {
      const { ask, auth } = await started();
      const empty = hashPassword("", 4);
      auth.users.put({ name: "old", hash: empty, roles: [], hasNoPassword: false });
      expect(runJob({ password, hash: empty })).toBe(true);
      expect(await ask("authenticate", { name: "old", password }, "")).toBe(failedLogin);
    },
  );

  test.for([
    [["READWRITE", "READ"], ["READ"]],
    [["READ", "WRITE"], ["WRITE"]],
    [["READWRITE", "READWRITE", "READ"], ["READ"]],
    // These have their effect without a correction, and keep the entries that etcd has.
    [
      ["READ", "READWRITE"],
      ["READ", "READWRITE"],
    ],
    [
      ["WRITE", "WRITE"],
      ["WRITE", "WRITE"],
    ],
  ])("grants of %j for a prefix leave %j, next to a permission for its first key", async ([granted, left]) => {
    const { ask } = await started();
    const key = btoa("shop/");
    await ask("roleGrantPermission", { name: "app", perm: { permType: "READWRITE", key } });
    for (const permType of granted)
      expect(
        await ask("roleGrantPermission", { name: "app", perm: { permType, key, range_end: btoa("shop0") } }),
      ).toEqual({});
    const { perm } = await ask("roleGet", { role: "app" });
    expect(perm.map(({ permType = "READ" }) => permType)).toEqual(["READWRITE", ...left]);
  });

  test("a wrong name or password is refused, and is logged without the name", async () => {
    const { ask, warnings } = await started();
    expect(await ask("authenticate", { name: "cert", password: "" }, "")).toMatch(/no password user/);
    expect(warnings).toEqual([]);
    expect(await ask("authenticate", { name: "ann", password: "wrong" }, "")).toBe(failedLogin);
    expect(warnings).toEqual([["invalid authentication was requested", { "remote-addr": "127.0.0.1" }]]);
    expect(await ask("authenticate", { name: "bob", password: "p:w" }, "")).toBe(failedLogin);
  });

  test.each(["whenLinearizable", "whenProposed"] as const)(
    "a login with the old password fails if the password changes during %s",
    async (wait) => {
      const { ask, auth, member } = await started();
      vi.spyOn(member, wait).mockImplementation(async () => {
        auth.users.put({ name: "ann", hash: "", roles: [], hasNoPassword: false });
        return { kind: "login", index: 9 } as never;
      });
      expect(await ask("authenticate", { name: "ann", password: "p:w" }, "")).toBe(failedLogin);
    },
  );

  test("a login with JWT gives a signed token, and writes no entry", async () => {
    const jwt = await newJwt();
    const { served, member } = await started(jwt);
    const token = await jwt.sign({ username: "ann", authRevision: 1 });
    const sign = vi.spyOn(jwt, "sign").mockResolvedValue(token);
    const proposals = vi.spyOn(member, "whenProposed");
    const request = requestFromJson(schemaOf("AuthenticateRequest"), { name: "ann", password: "p:w" });
    expect(decodeAuthenticateResponse(await served.call(AuthMethods.authenticate, request)).token).toBe(token);
    expect(sign.mock.calls).toEqual([[{ username: "ann", authRevision: 1 }, expect.stringMatching(/^\$2a\$/)]]);
    expect(proposals.mock.calls.filter(([kind]) => kind === RequestKind.authenticate)).toEqual([]);
  });
});

test("the refusal of a certificate with a browser's origin names that header", async () => {
  const { refusals } = await ServedMember.start();
  const sent = [];
  const metadata = new Metadata().add("origin", "https://example.com");
  const call = { metadata, peer: { commonName: "root" }, fail: (...args) => sent.push(args) };
  refusals.answer(call, new KvError("userEmpty"));
  expect(Buffer.from(sent[0][2].statusDetails).toString()).toContain("with the header origin");
});
