/** New clusters that find their members in DNS, or in another cluster. */
import { afterEach, expect, test } from "vitest";
import { ownBinary, realBinary, runProgram, Scope, ServerCluster, type ServerMember } from "../support/index.ts";
import { addUsers, cheapHashes, clientAs, root } from "./support/users.ts";

const scope = new Scope();
afterEach(() => scope.close());

function discoverWith(member: ServerMember, ...flags: string[]): ServerMember {
  member.flags = [...member.flags.filter((flag) => !flag.startsWith("--initial-cluster")), ...flags];
  return member;
}

async function refusalOf(member: ServerMember): Promise<string> {
  expect((await member.start().waitForExit()).code).toBe(1);
  return member.process.tail(1);
}

test("members and quoratectl find each other in SRV records, and a member with data needs none", async () => {
  const cluster = await ServerCluster.create(scope, { program: "quorate" });
  const ports = (kind: "peerUrl" | "clientUrl"): number[] =>
    cluster.members.map((member) => Number(new URL(member[kind]).port));
  const records = {
    "_etcd-server-blue._tcp.example.test": ports("peerUrl"),
    "_etcd-client-blue._tcp.example.test": ports("clientUrl"),
  };
  const env = {
    SRV_RECORDS: JSON.stringify(records),
    NODE_OPTIONS: `--import=${new URL("support/srv-records.mjs", import.meta.url).href}`,
  };
  const flags = ["--discovery-srv=example.test", "--discovery-srv-name=blue"];
  for (const member of cluster.members) discoverWith(member, ...flags).env = { ...env };
  cluster.startAll();
  await cluster.ready();
  const { stdout } = await runProgram(ownBinary("quoratectl"), [...flags, "member", "list"], { env });
  expect(stdout.match(/started, m\d/g)?.sort()).toEqual(["started, m1", "started, m2", "started, m3"]);

  const m1 = cluster.members[0] as ServerMember;
  await m1.kill();
  m1.env["SRV_RECORDS"] = "{}";
  m1.start();
  await m1.ready();
  const stranger = Object.assign(discoverWith(await cluster.join(), ...flags), { env });
  expect(await refusalOf(stranger)).toMatch(/cannot find local etcd member .*m4.* in SRV records/);
});

test.skipIf(realBinary("etcd-3.6") === undefined)(
  "Quorate and etcd found a cluster through another one, which refuses a fourth member",
  async () => {
    const registry = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: [cheapHashes] });
    const client = clientAs(scope, registry.endpoints, root);
    await addUsers(client);
    const cluster = await ServerCluster.create(scope, {
      program: "quorate",
      members: ["quorate", "etcd-3.6", "quorate"],
    });
    const flags = [
      `--discovery-endpoints=${registry.endpoints[0]}`,
      "--discovery-token=t1",
      "--discovery-user=root",
      `--discovery-password=${root.password}`,
    ];
    const [m1, m2, m3] = cluster.members.map((member) => discoverWith(member, ...flags)) as [
      ServerMember,
      ServerMember,
      ServerMember,
    ];
    expect(await refusalOf(m1)).toContain("put the number of members into the key /_etcd/registry/t1/_config/size");
    await client.put({ key: Buffer.from("/_etcd/registry/t1/_config/size"), value: Buffer.from("3") });
    // The second start finds its own registration.
    await m1.start().waitForOutput(/waiting for peers/);
    await m1.kill();
    await m1.start().waitForOutput(/waiting for peers/);
    const namesake = discoverWith(await cluster.join("m4"), ...flags, "--name=m1");
    expect(await refusalOf(namesake)).toContain("choose another --name");
    m2.start();
    m3.start();
    await Promise.all([m1, m2, m3].map((member) => member.ready()));
    expect((await clientAs(scope, [m3.clientUrl]).memberList()).members).toHaveLength(3);
    expect(await refusalOf(namesake)).toContain("discovery: cluster is full");
    expect(m1.process.output).not.toContain("secret");
  },
);
