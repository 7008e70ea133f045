/** The commands of quoratectl for users, roles, mirrors and shells. */
import { hash, randomBytes } from "node:crypto";
import { dirname } from "node:path";
import { decodeKeyValue, newPutRequest } from "@quorate/api";
import type { Client } from "@quorate/client";
import { afterEach, expect, test } from "vitest";
import {
  ctl,
  ownBinary,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../support/index.ts";
import { spawnCtl } from "./support/operations.ts";
import { addUsers, cheapHashes, clientAs, ctlAs, root } from "./support/users.ts";

const scope = new Scope();
afterEach(() => scope.close());

async function startOne(program = "quorate"): Promise<ServerMember> {
  return (await ServerCluster.start(scope, { program, members: 1, flags: [cheapHashes] })).members[0] as ServerMember;
}

const lines =
  `auth enable | auth status | auth status -w json | user add | user add :x | user add root:pw | user add u1 --interactive=false
  user add u2:x --new-user-password=p | user add u3 --no-password -w json | user add root:pw | user list | user list -w json
  user list -w fields | role add r1 | role add r2 -w fields | role grant-permission r1 readwrite a b | role grant-permission r1 read foo
  role grant-permission r1 WRITE pre --prefix | role grant-permission r1 read from --from-key | role grant-permission r2 read  --prefix
  role grant-permission r1 bogus k | role grant-permission r1 read a b --prefix | role grant-permission r1 read b a | role get r1
  role get r2 | role get r1 -w json | role get r1 -w fields | role get r1 -w table | role list | role list -w fields
  user grant-role u1 r1 | user grant-role u1 r2 | user grant-role u1 r9 | user get u1 | user get u1 --detail | user get u1 -w json
  user revoke-role u1 r2 | user passwd u1 --interactive=false | role revoke-permission r1 foo | role revoke-permission r1 a b
  role revoke-permission r1 from --from-key | role revoke-permission r1 zzz | role delete r2 | user delete u3 | auth enable | put k v
  --user=u1:typed put pre1 v | --user=u1:typed get pre1 | --user=u1:wrong get k | --user=u2:x --password=p get k
  --user=root:pw role get root | --user=root:pw auth disable | make-mirror | check perf --load=huge`.split(/ \| |\n */);

test.skipIf(realBinary("etcd-3.6") === undefined)(
  "quoratectl at Quorate manages users and roles like etcdctl at etcd",
  async () => {
    const pairs = [
      [realBinary("etcdctl-3.6") as string, await startOne("etcd-3.6")],
      [ownBinary("quoratectl"), await startOne()],
    ] as const;
    for (const line of lines) {
      const [theirs, ours] = await Promise.all(
        pairs.map(async ([program, { clientUrl }]) => {
          const { code, stdout, stderr } = await ctl(line.split(" "), {
            program,
            endpoints: [clientUrl],
            input: "typed\n",
          });
          return [code, stdout.replace(/\d{15,}/g, "ID"), /^Error: .*/m.exec(stderr)?.[0]];
        }),
      );
      expect(ours, line).toEqual(theirs);
    }
    expect((await ctlAs(undefined, pairs[1][1], "comp", "1")).stdout).toBe("compacted revision 1\n");
  },
);

async function pairsOf(client: Client, prefix: string): Promise<string[]> {
  const pairs: string[] = [];
  for await (const { kvs } of client.rangeStream({
    key: Buffer.from(`${prefix}/`),
    rangeEnd: Buffer.from(`${prefix}0`),
  })) {
    pairs.push(
      ...kvs
        .map(decodeKeyValue)
        .map(({ key, value }) => `${Buffer.from(key).toString().slice(prefix.length)}=${hash("sha256", value)}`),
    );
  }
  return pairs;
}

test("make-mirror copies all keys and then their changes, also after a restart of the source", async () => {
  const [from, to] = await Promise.all([startOne(), startOne()]);
  const source = clientAs(scope, [from.clientUrl]);
  const copy = clientAs(scope, [to.clientUrl], root);
  await addUsers(copy);
  for (let at = 0; at < 2500; at += 100) {
    await source.txn({
      success: Array.from({ length: 100 }, (_, i) => ({
        requestPut: { ...newPutRequest(), key: Buffer.from(`a/${at + i}`) },
      })),
    });
  }
  for (const name of ["a/large1", "a/large2", "elsewhere"])
    await source.put({ key: Buffer.from(name), value: randomBytes(1_000_000) });
  const args = [
    "--endpoints",
    from.clientUrl,
    "make-mirror",
    to.clientUrl,
    "--prefix=a/",
    "--dest-prefix=b/",
    "--dest-user=root",
    `--dest-password=${root.password}`,
  ];
  scope.spawn({ name: "mirror", command: ownBinary("quoratectl"), args });
  const expectEqual = async (count: number): Promise<void> => {
    await waitFor(`${count} keys in the mirror`, async () => (await pairsOf(copy, "b")).length === count);
    expect(await pairsOf(copy, "b")).toEqual(await pairsOf(source, "a"));
  };
  await expectEqual(2502);
  await source.deleteRange({ key: Buffer.from("a/1"), rangeEnd: Buffer.from("a/2") });
  await expectEqual(1391);
  await from.kill();
  from.start();
  await from.ready();
  await source.put({ key: Buffer.from("a/new") });
  await expectEqual(1392);
  expect((await ctlAs(root, to, "get", "", "--prefix", "--stream", "--count-only", "-w", "fields")).stdout).toContain(
    '"Count" : 1392',
  );
  expect((await ctlAs(undefined, from, "make-mirror", from.clientUrl)).stderr).toContain("would copy its own writes");
}, 60_000);

test("check perf refuses a prefix with keys, and deletes its own keys when it is interrupted", async () => {
  const member = await startOne();
  const client = clientAs(scope, [member.clientUrl]);
  const check = spawnCtl(scope, member.clientUrl, "check perf --prefix=perf/");
  await waitFor("writes", async () => (await pairsOf(client, "perf")).length > 50);
  expect(await ctlAs(undefined, member, "check", "perf", "--prefix=perf/")).toMatchObject({
    code: 3,
    stderr: expect.stringContaining("has keys") as unknown,
  });
  check.signal("SIGINT");
  expect([(await check.waitForExit()).code, await pairsOf(client, "perf")]).toEqual([5, []]);
});

test.each([
  ["quoratectl mem", "member"],
  ["quoratectl --endpoints=http://a:1 -w json user gr", "grant-role"],
  ["quoratectl get k --pre", "--prefix"],
  ["quoratectl --cacert ", ""],
  ["quorateutl snapshot re", "restore"],
])("bash completes '%s' to '%s'", async (line, word) => {
  const script =
    'tool=${1%% *}; source <($tool completion bash); COMP_LINE=$1 COMP_POINT=${#1}; _$tool $tool "${1##* }"; echo "${COMPREPLY[*]}"';
  const env = { PATH: `${dirname(ownBinary("quoratectl"))}:${process.env["PATH"]}` };
  expect((await runProgram("bash", ["-c", script, "bash", line], { env })).stdout).toBe(`${word}\n`);
});

test("the refusal of an empty password names --no-password, which adds the user", async () => {
  const options = { program: ownBinary("quoratectl"), endpoints: [(await startOne()).clientUrl], input: "\n" };
  for (const line of ["user add ann --interactive=false", "user add ann:", "user passwd ann --interactive=false"]) {
    const { code, stderr } = await ctl(line.split(" "), options);
    expect([code === 0, stderr]).toEqual([false, expect.stringMatching(/empty password.*user add --no-password/s)]);
  }
  expect((await ctl(["user", "add", "ann", "--no-password"], options)).stdout).toBe("User ann created\n");
});
