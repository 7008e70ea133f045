/** Users and roles in clusters and directories that Quorate shares with etcd. */
import { AuthMethods, KVMethods } from "@quorate/api";
import { afterEach, expect, test } from "vitest";
import { addUsers, app, cheapHashes, clientAs, root } from "../../e2e/support/users.ts";
import { Scope, seeds, ServerCluster, type ServerMember, waitFor } from "../../support/index.ts";
import { enableAuth, randomAuthRequest, Tokens } from "../diff/auth-requests.ts";
import { Dice } from "../diff/generate.ts";
import { overGrpc } from "../diff/json-calls.ts";
import { Side } from "../diff/pair.ts";
import { quickElections } from "./mixed-states.ts";
import { etcds, quickMemberChanges, waitUntilKnown } from "./support.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const flags = [cheapHashes, ...quickElections, quickMemberChanges];

/** Returns the keys, users and roles of a member. */
async function stateOf(side: Side, token: string): Promise<unknown[]> {
  const ask = async (path: string, request: object): Promise<Record<string, unknown>> => {
    const { body, message } = await overGrpc(side, path, request, token);
    if (body === undefined) throw new Error(`${side.member.program}: ${path}: ${message}`);
    return { ...body, header: (body["header"] as { revision?: string }).revision };
  };
  const keys = await ask(KVMethods.range, { key: "AA==", range_end: "AA==" });
  const { users } = await ask(AuthMethods.userList, {});
  const { roles = [] } = await ask(AuthMethods.roleList, {});
  const ofUsers = (users as string[]).map((name) => ask(AuthMethods.userGet, { name }));
  const ofRoles = (roles as string[])
    .filter((role) => role !== "root")
    .map((role) => ask(AuthMethods.roleGet, { role }));
  return [keys, users, roles, ...(await Promise.all([...ofUsers, ...ofRoles]))];
}

// Debian's etcd 3.4 lacks the checks of nested transactions and leases, so its members would permit more.
const patched = etcds.filter((name) => name !== "etcd-3.4");

test.each(seeds(1, 5).flatMap((seed) => patched.map((etcd) => ({ seed, etcd }))))(
  "after random requests of several users, $etcd and Quorate have equal keys, users and roles (seed $seed)",
  async ({ seed, etcd }) => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: ["quorate", etcd, etcd], flags });
    const sides = cluster.members.map((member) => new Side(scope, member));
    const dice = new Dice(seed);
    const tokens = new Tokens();
    await enableAuth(sides[1] as Side);
    let permitted = 0;
    for (let count = 1, last = 800; count <= last; count++) {
      const { path, body, user } = randomAuthRequest(dice);
      const token = await tokens.of(dice.pick(sides), user);
      const { code } = await overGrpc(dice.pick(sides), path, body, token);
      if (code === 16) tokens.forget(user);
      if (code === 0 && user !== "root" && path.includes("KV")) permitted += 1;
      if (count % 50 !== 0) continue;
      const ofRoot = await tokens.of(sides[0] as Side, "root");
      const [ours, theirs] = await Promise.all(sides.slice(0, 2).map((side) => stateOf(side, ofRoot)));
      expect(ours, `after ${count} requests`).toEqual(theirs);
      // Some seeds grant few rights at first.
      if (count === last && permitted <= 10 && last < 2400) last += 50;
    }
    expect(permitted).toBeGreaterThan(10);
  },
  120_000,
);

async function expectUsers({ clientUrl }: ServerMember, ...more: (typeof app)[]): Promise<void> {
  for (const user of [app, ...more]) {
    const client = clientAs(scope, [clientUrl], user);
    await client.put({ key: Buffer.from("app/k") });
    await expect(client.put({ key: Buffer.from("other") })).rejects.toThrow("permission denied");
    await expect(clientAs(scope, [clientUrl], { ...user, password: "" }).logIn()).rejects.toThrow(
      "authentication failed",
    );
  }
}

async function addUser({ clientUrl }: ServerMember, name: string): Promise<typeof app> {
  const { auth } = clientAs(scope, [clientUrl], root);
  await auth.userAdd(name, `password of ${name}`);
  await auth.userGrantRole(name, app.name);
  return { name, password: `password of ${name}` };
}

test.each(etcds)(
  "Quorate joins %s with authentication, both swap their directories, and etcd joins again",
  async (etcd) => {
    const cluster = await ServerCluster.start(scope, { program: etcd, members: 2, flags });
    const [m1, m2] = cluster.members as [ServerMember, ServerMember];
    await addUsers(clientAs(scope, [m1.clientUrl]));
    const m3 = await cluster.join("m3", "quorate");
    await m3
      .startJoining([m1.clientUrl], `--user=${root.name}:${root.password}`)
      .waitForOutput(/The change succeeded/, 30_000);
    await m3.ready();
    const users = [await addUser(m3, "by-quorate"), await addUser(m1, "by-etcd")];
    for (const member of cluster.members) await expectUsers(member, ...users);

    await m2.kill();
    m2.program = "quorate";
    m2.start();
    await m2.ready();
    await m3.stop();
    m3.program = etcd;
    m3.flags = m3.flags.filter((flag) => flag.startsWith("--") && !flag.startsWith("--user"));
    m3.start();
    await m3.ready();
    users.push(await addUser(m2, "after-the-swap"));
    for (const member of cluster.members) await expectUsers(member, ...users);

    const m4 = await cluster.join("m4", etcd);
    await waitFor("the addition", () => clientAs(scope, [m2.clientUrl], root).memberAdd([m4.peerUrl]));
    await waitUntilKnown(m4, [m1, m2, m3]);
    m4.start();
    await m4.ready();
    await waitFor("the vote of m4", () => expectUsers(m4, ...users).then(() => true));
  },
  120_000,
);
