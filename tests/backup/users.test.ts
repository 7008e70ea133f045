/** A restore to a revision between a change of users and the snapshot that has this change. */
import { join } from "node:path";
import { Client } from "@quorate/client";
import { afterEach, expect, test } from "vitest";
import {
  etcdVersions,
  freePort,
  ownBinary,
  runProgram,
  Scope,
  ServerCluster,
  serverCommand,
} from "../support/index.ts";
import { Operator, put } from "./support.ts";

const scope = new Scope();
afterEach(() => scope.close());

const flags = ["--bcrypt-cost=4"];
const asRoot = { ETCDCTL_USER: "root:r" };

async function restored(from: Operator, to: string): Promise<{ root: Operator; anybody: Operator; said: string }> {
  const file = join(scope.dir(), "state.db");
  const said = await from.ctl(`backup export TARGET ${file} ${to}`);
  const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1, flags });
  const [member] = cluster.members;
  const own = [
    `--name=${member.name}`,
    `--data-dir=${member.dataDir}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  ];
  const restore = ["snapshot", "restore", file, ...own, `--initial-cluster=${member.name}=${member.peerUrl}`];
  expect(await runProgram(ownBinary("quorateutl"), restore)).toMatchObject({ code: 0 });
  member.start();
  await member.ready();
  const { endpoints } = cluster;
  return { root: new Operator(scope, endpoints, from.target, asRoot), anybody: new Operator(scope, endpoints), said };
}

for (const program of ["quorate", ...etcdVersions])
  test.skipIf(serverCommand(program) === undefined)(
    `a deleted user and an old password of ${program} read no later secret after a restore`,
    { timeout: 180_000 },
    async () => {
      const { endpoints } = await ServerCluster.start(scope, { program, members: 1, flags });
      const anybody = new Operator(scope, endpoints);
      await anybody.ctl("role add app");
      await anybody.ctl("role grant-permission app read app/ --prefix");
      for (const name of ["ada", "eve"]) {
        await anybody.ctl(`user add ${name}:old`);
        await anybody.ctl(`user grant-role ${name} app`);
      }
      await anybody.ctl("user add root:r");
      await anybody.ctl("auth enable");
      const operator = new Operator(scope, endpoints, undefined, asRoot);
      // With this folder for temporary files, the second agent ships events, but saves no snapshot.
      const withoutSnapshots = new Operator(scope, endpoints, operator.target, { ...asRoot, TMPDIR: "/dev/null" });
      const first = operator.startAgent();
      await operator.shipped(1);
      await operator.ctl("put app/k public");
      await operator.shipped(2);
      await first.stop();
      const second = withoutSnapshots.startAgent();
      await operator.ctl("user delete eve");
      const passwd = ["user", "passwd", "ada", "--interactive=false"];
      await runProgram(ownBinary("quoratectl"), passwd, { env: operator.env, input: "new\n" });
      await operator.ctl("put app/k secret");
      await operator.shipped(3);
      await second.stop();

      const refusal = await operator.ctl(`backup export TARGET ${join(scope.dir(), "state.db")}`, 1);
      expect(await operator.ctl("backup list TARGET")).toMatch(
        / 1-2 +can be restored\n.* 3-3 +GAP: follows a change of users/,
      );
      expect(
        await new Operator(scope, [`127.0.0.1:${await freePort()}`], operator.target).ctl(
          "backup verify TARGET --command-timeout 1s",
          1,
        ),
      ).toContain("The last safe revision is 2.");
      const [safe] = /--to-revision 2/.exec(refusal);
      const old = await restored(operator, safe);
      expect(await old.anybody.ctl("get app/k --user eve:old")).toBe("app/k\npublic\n");
      await old.root.ctl("user delete eve");
      await old.root.ctl(`${/`quoratectl (undo .*)`/.exec(refusal)[1]} --yes`);
      expect(await old.root.ctl("get app/k")).toBe("app/k\nsecret\n");

      await operator.ctl("del app/k");
      await operator.ctl("user add bob:b");
      await operator.ctl("user grant-role bob app");
      const third = operator.startAgent();
      await third.waitForOutput(/saved a snapshot/);
      await operator.ctl("backup verify TARGET");
      const { anybody: client } = await restored(operator, "--to-revision 3");
      for (const login of ["eve:old", "ada:old", "bob:b"])
        expect(await client.ctl(`get app/k --user ${login}`, 2)).toContain("authentication failed");
      expect(await client.ctl("get app/k --user ada:new")).toBe("app/k\nsecret\n");
    },
  );

test("the last writes before the loss of a cluster with users can be restored", { timeout: 120_000 }, async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags });
  const anybody = new Operator(scope, cluster.endpoints);
  await anybody.ctl("user add root:r");
  await anybody.ctl("auth enable");
  const operator = new Operator(scope, cluster.endpoints, undefined, asRoot);
  const agent = operator.startAgent();
  await operator.shipped(1);
  const client = new Client({ endpoints: cluster.endpoints, user: { name: "root", password: "r" } });
  scope.defer(() => client.close());
  // The agent rests for at least 100 ms after each check.
  for (const endMs = performance.now() + 1500; performance.now() < endMs;) await put(client, "k");
  const last = await put(client, "k", "last");
  await put(client, "other");
  await cluster.members[0].kill();
  await operator.shipped(last);
  await agent.stop();

  expect(await operator.ctl("backup list TARGET")).not.toContain("GAP");
  expect(await operator.ctl("backup verify TARGET --command-timeout 1s", 7)).not.toMatch(/^error/m);
  const { root } = await restored(operator, "--history 1");
  expect(await root.ctl("get k")).toBe("k\nlast\n");
});

for (const program of ["quorate", ...etcdVersions])
  test.skipIf(serverCommand(program) === undefined)(
    `a restore of ${program} to the time before an incident revives no login, and its commands let the users in again`,
    { timeout: 180_000 },
    async () => {
      const { endpoints } = await ServerCluster.start(scope, { program, members: 1, flags });
      const anybody = new Operator(scope, endpoints);
      const setUp = ["role add app", "role grant-permission app readwrite app/ --prefix", "user add root:old"];
      for (const name of ["ada", "eve"]) setUp.push(`user add ${name}:old`, `user grant-role ${name} app`);
      for (const line of [...setUp, "put app/k good", "auth enable"]) await anybody.ctl(line);
      const before = new Operator(scope, endpoints, undefined, { ETCDCTL_USER: "root:old" });
      const first = before.startAgent();
      await before.shipped(2);
      await first.stop();
      await anybody.ctl("put app/k bad --user eve:old");
      for (const line of ["user delete eve", "role grant-permission app read app/ --prefix"]) await before.ctl(line);
      const typing = (env, line: string, password: string) =>
        runProgram(ownBinary("quoratectl"), line.split(" "), { env, input: `${password}\n` });
      await typing(before.env, "user passwd root --interactive=false", "r");
      const operator = new Operator(scope, endpoints, before.target, asRoot);
      await operator.startAgent().waitForOutput(/saved a snapshot/);

      const { root, anybody: client, said } = await restored(operator, "--to-revision 2");
      expect(await client.ctl("get app/k --user ada:old")).toBe("app/k\ngood\n");
      expect(await client.ctl("put app/k v --user ada:old", 1)).toContain("permission denied");
      for (const login of ["eve:old", "root:old"])
        expect(await client.ctl(`put app/k v --user ${login}`, 2)).toContain("authentication failed");
      expect(said.match(/(?<=^Warning: user )\w+/gm)).toEqual(["eve", "root", "ada"]);
      const commands = said.match(/(?<=`quoratectl )[^`]*/g);
      for (const line of commands.toSorted((a, b) => Number(a.includes("root")) - Number(b.includes("root")))) {
        const asks = /^user (add|passwd)/.test(line) ? " --interactive=false" : "";
        expect(await typing(root.env, line + asks, "old")).toMatchObject({ code: 0 });
      }
      for (const name of ["ada", "eve", "root"]) await client.ctl(`put app/k v --user ${name}:old`);
    },
  );
