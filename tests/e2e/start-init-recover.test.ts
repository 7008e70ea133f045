/** `quorate start`, `init` and `recover` with real processes. The simulator has their orders and interruptions. */
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { doctor, doctorOfDirectories, follow } from "../doctor/support.ts";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { ctlOk, ownBinary, runProgram, ServerCluster, type ServerMember, serverCommand } from "../support/index.ts";

const long = { timeout: 150_000 };
const etcd = "etcd-3.6";

const peersOf = (members: readonly ServerMember[]) => members.map(({ peerUrl }) => new URL(peerUrl).host).join(", ");

function useOneLine(member: ServerMember, contacts: readonly ServerMember[], name = member.name): ServerMember {
  const own = [
    `--data-dir=${member.dataDir}`,
    `--listen-peer-urls=${member.peerUrl}`,
    `--listen-client-urls=${member.clientUrl}`,
  ];
  member.program = "quorate";
  member.flags = ["start", "--peers", ...peersOf(contacts).split(" "), "--insecure", `--name=${name}`, ...own];
  return member;
}

const command = (verb: string, contacts: readonly ServerMember[], ...flags: string[]) =>
  runProgram(ownBinary("quorate"), [verb, "--peers", peersOf(contacts), "--insecure", ...flags], { timeoutMs: 60_000 });

async function succeed(...args: Parameters<typeof command>): Promise<string> {
  const { code, stdout, stderr } = await command(...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

async function expectRefusal(text: RegExp, ...args: Parameters<typeof command>): Promise<void> {
  expect(await command(...args)).toMatchObject({ code: 1, stderr: expect.stringMatching(text) });
}

const clientOf = ({ clientUrl }: ServerMember) =>
  clientOfTest({ endpoints: [clientUrl], followMembers: false, timeoutMs: 30_000 });
const valueAt = async (member: ServerMember) => (await clientOf(member).keyspace("").get("k"))?.value;
const idsAt = async (member: ServerMember) =>
  Object.fromEntries((await clientOf(member).client.memberList()).members.map(({ name, id }) => [name, id]));
const ctlAt = ({ clientUrl }: ServerMember, ...args: string[]) =>
  ctlOk(args, { program: ownBinary("quoratectl"), endpoints: [clientUrl] });
const asideOf = ({ dataDir }: ServerMember) => readdirSync(dataDir).filter((name) => name.includes(".aside-"));
const waits = ({ process }: ServerMember) => process.waitForOutput(/waits for its cluster/, 60_000);

async function waitingMachines(members: number): Promise<ServerCluster> {
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", members });
  for (const member of cluster.members) useOneLine(member, cluster.members).start();
  await Promise.all(cluster.members.map(waits));
  return cluster;
}

test(
  "machines wait for init, which refuses mistakes, and bootstraps one cluster although it runs twice",
  long,
  async () => {
    const cluster = await waitingMachines(2);
    const [m1, m2] = cluster.members;
    const twin = await cluster.join();
    const probe = async (path: string) => await fetch(`${m1.clientUrl}${path}`);
    expect([(await probe("/livez")).status, (await probe("/readyz")).status]).toEqual([200, 503]);
    expect(await (await probe("/readyz")).text()).toContain("quorate init");
    await expectRefusal(/no answer from .*connection refused/, "init", [m1, m2, twin], "--timeout=0s");
    await expectRefusal(/no peer port/, "init", [{ peerUrl: m1.clientUrl }], "--timeout=0s");
    useOneLine(twin, [m1], "m2").start();
    await waits(twin);
    await expectRefusal(/the same name: m2 at .*, m2 at /, "init", [m1, m2, twin]);
    await twin.stop();
    expect(readdirSync(m1.dataDir)).toEqual([]);

    const outputs = await Promise.all([m1, m2].map((one) => succeed("init", [one], "--timeout=40s")));
    const id = /Bootstrapped cluster (\w+)/.exec(outputs.join())?.[1];
    expect(outputs.join()).toContain(`Cluster ${id} exists already`);
    const ids = await idsAt(m1);
    expect(await twin.start().waitForExit(60_000)).toMatchObject({ code: 1 });
    expect(twin.process.tail()).toMatch(/m2 .* still runs at/);
    expect(await idsAt(m2)).toEqual(ids);
    await expectRefusal(/has a quorum/, "recover", [m1], "--yes");
  },
);

test(
  "a machine whose volume arrives while it waits starts from that data, and init removes nothing",
  long,
  async () => {
    const { members } = await waitingMachines(1);
    const [m1] = members;
    await succeed("init", members);
    await clientOf(m1).keyspace("").put("k", "kept");
    await m1.stop();
    renameSync(m1.dataDir, `${m1.dataDir}.volume`);
    m1.start();
    await waits(m1);
    renameSync(`${m1.dataDir}.volume`, m1.dataDir);
    expect(await succeed("init", members, "--timeout=40s")).toContain("exists already");
    expect(await valueAt(m1)).toBe("kept");
  },
);

test("doctor's steps for the last directory of quorate start need only the usual line and recover", long, async () => {
  const cluster = await waitingMachines(3);
  const [m1, m2, m3] = cluster.members;
  await succeed("init", cluster.members);
  await cluster.ready();
  await clientOf(m1).keyspace("").put("k", "kept");
  await Promise.all([m2.kill(), m3.kill()]);
  await m1.stop();
  const { recovery } = await doctorOfDirectories(m1.dataDir);
  expect(JSON.stringify(recovery)).not.toMatch(/--rejoin|--initial-cluster|member add/);
  await follow(recovery, cluster);
  await Promise.all([m2.ready(60_000), m3.ready(60_000)]);
  expect(await valueAt(m2)).toBe("kept");
});

test(
  "removed machines stay out without their files, and doctor rescues the last member without its own",
  long,
  async () => {
    const { members } = await waitingMachines(3);
    const [m1, m2, m3] = members;
    await succeed("init", members);
    await clientOf(m1).keyspace("").put("k", "kept");
    const shrink = ["member", "apply", "--remove=m2", "--remove=m3", "--allow-lower-tolerance", "--yes"];
    const { stderr } = await runProgram(ownBinary("quoratectl"), [`--endpoints=${m1.clientUrl}`, ...shrink]);
    expect(stderr).toContain("Disable the service");
    for (const { process, dataDir } of [m2, m3]) {
      await process.waitForOutput(/stays out/, 60_000);
      rmSync(dataDir, { recursive: true });
      await process.waitForOutput(/stays out.*it is empty/, 60_000);
    }
    expect(Object.keys(await idsAt(m1))).toEqual(["m1"]);

    rmSync(m1.dataDir, { recursive: true });
    const { steps } = (await doctor([m1.clientUrl])).find("files-deleted");
    const put = await runProgram(ownBinary("quoratectl"), [`--endpoints=${m1.clientUrl}`, "put", "k", "lost"]);
    expect(put).toMatchObject({ code: 1, stderr: expect.stringContaining("Do not restart it") });
    expect(await valueAt(m1)).toBe("kept");
    const probes = ["health", "readyz", "livez", "health?serializable=true"].map((path) =>
      fetch(`${m1.clientUrl}/${path}`),
    );
    expect((await Promise.all(probes)).map(({ status }) => status)).toEqual([503, 503, 200, 200]);
    const file = join(scopeOfTest().dir(), "rescue.db");
    const wordsOf = (step) => step.command.replace("rescue.db", file).split(" ");
    expect(await runProgram(ownBinary("quoratectl"), wordsOf(steps[0]).slice(1))).toMatchObject({ code: 0 });
    await m1.kill();
    m1.start();
    await waits(m1);
    await succeed("init", members, ...wordsOf(steps.at(-1)).slice(2));
    expect(await valueAt(m3)).toBe("kept");
  },
);

test(
  "one command line serves a member after damage and a removal, until two folders are quarantined",
  long,
  async () => {
    const { members } = await waitingMachines(3);
    const [m1, , m3] = members;
    await succeed("init", members);
    await clientOf(m1).keyspace("").put("k", "kept");
    const damage = async () => {
      await m3.stop();
      writeFileSync(join(m3.dataDir, "member/snap/db"), Buffer.alloc(65_536, 0xa5));
      m3.start();
    };
    await damage();
    await m3.ready(60_000);
    await ctlAt(m1, "member", "apply", "--remove", "m3", "--allow-lower-tolerance", "--yes");
    const [, advice] = await m3.process.waitForOutput(/stays out. To add it again, run `quoratectl (.*?)`/);
    expect(asideOf(m3)).toHaveLength(1);
    await ctlAt(m1, ...advice.split(" "), "--yes");
    expect([await valueAt(m3), asideOf(m3).length]).toEqual(["kept", 2]);

    const ids = await idsAt(m1);
    await damage();
    expect(await m3.process.waitForExit()).toMatchObject({ code: 1 });
    expect(m3.process.tail()).toContain("move one of them away");
    expect(await idsAt(m1)).toEqual(ids);

    const [advised] = (await doctor([m1.clientUrl])).find("machine-blocked").evidence;
    expect((await doctorOfDirectories(m3.dataDir)).find("files-aside").steps[0].text).toContain("Move one of them");
    const [, dir, folder] = /^(.*) holds (\S+) and .* move one of them away/.exec(advised);
    renameSync(join(dir, folder), `${dir}.old`);
    m3.start();
    expect(await valueAt(m3)).toBe("kept");
    expect(await (await fetch(`${m1.clientUrl}/metrics`)).text()).not.toContain("quorate_machine_blocked_info{");
  },
);

test(
  "recover asks first, keeps both survivors of five with etcd's flags, and makes watchers read again",
  long,
  async () => {
    const { members } = await ServerCluster.start(scopeOfTest(), {
      program: "quorate",
      members: 5,
      flags: ["--rejoin"],
    });
    const [behind, ahead, old, wiped] = members;
    const ids = await idsAt(ahead);
    await behind.stop();
    await clientOf(ahead).keyspace("").put("k", "last");
    await Promise.all(members.slice(1).map((member) => member.kill()));
    rmSync(wiped.dataDir, { recursive: true });
    for (const member of [behind, ahead]) await member.start().waitForOutput(/serving peer traffic/);
    await wiped.start().waitForOutput(/waiting before this member is replaced/);

    const asked = await command("recover", [behind]);
    expect(asked).toMatchObject({ code: 1, stderr: expect.stringContaining("Nothing was changed") });
    expect(asked.stdout).toMatch(/m2 .* has the newest log.*m3 .* EVICTED.*only cut off/s);
    await succeed("recover", [behind], "--yes");
    expect([await valueAt(behind), await valueAt(wiped)]).toEqual(["last", "last"]);
    expect(await idsAt(wiped)).toEqual({ m1: ids.m1, m2: ids.m2, m4: expect.any(BigInt) });
    const watch = clientOf(behind).client.watch({ key: Buffer.from("k"), startRevision: 3 });
    await expect(watch.next()).rejects.toMatchObject({ code: "compacted" });
    expect(await old.start().waitForExit()).toMatchObject({ code: 80 });
  },
);

test("recover trusts a copy if that is enough, and the missing member returns under its ID", long, async () => {
  const { members } = await waitingMachines(3);
  const [m1, copy, missing] = members;
  await succeed("init", members);
  const ids = await idsAt(m1);
  await missing.stop();
  await clientOf(copy).keyspace("").put("k", "kept");
  await copy.stop();
  renameSync(copy.dataDir, `${copy.dataDir}.original`);
  cpSync(`${copy.dataDir}.original`, copy.dataDir, { recursive: true });
  await copy.start().waitForOutput(/fenced, and waits/);
  expect(await succeed("recover", members, "--yes")).toMatch(/trusts a copy.*serves again, at revision \d{10}/s);
  missing.start();
  expect([await valueAt(missing), await idsAt(missing)]).toEqual(["kept", ids]);
});

describe.skipIf(serverCommand(etcd) === undefined)("with etcd", () => {
  test(
    "a cluster of etcd moves to quorate start member by member, and its snapshot bootstraps another one",
    long,
    async () => {
      const cluster = await ServerCluster.start(scopeOfTest(), { program: etcd });
      const members = [...cluster.members];
      const [m1] = members;
      const keys = clientOf(m1).keyspace("");
      for (const value of ["a".repeat(1e6), "b".repeat(1e6), "of etcd"]) await keys.put("k", value);
      const ids = await idsAt(m1);
      const backup = join(scopeOfTest().dir(), "backup.db");
      await ctlAt(m1, "snapshot", "save", backup);
      expect(await succeed("init", members)).toContain("exists already");
      await expectRefusal(/run etcd/, "recover", members, "--yes");
      const fourth = useOneLine(await cluster.join(), members);
      await fourth.start().waitForOutput(/All members that answer run etcd/);
      for (const member of members) {
        await member.stop();
        useOneLine(member, members).start();
        expect(await valueAt(member)).toBe("of etcd");
        await fourth.ready(60_000);
      }
      expect(await idsAt(fourth)).toMatchObject(ids);
      await Promise.all(cluster.members.map((member) => member.kill()));

      const next = (await waitingMachines(2)).members;
      writeFileSync(`${backup}.damaged`, readFileSync(backup).fill(7, 20_000, 20_010));
      await expectRefusal(/incomplete or damaged/, "init", next, "--from", `${backup}.damaged`);
      expect(await succeed("init", next, "--from", backup)).toMatch(
        /revision is 4, and the cluster continues at \d{10}/,
      );
      for (const member of next)
        expect([await valueAt(member), readdirSync(member.dataDir)]).toEqual(["of etcd", ["member"]]);
      await expectRefusal(/NOT restored/, "init", next, "--from", backup);
    },
  );
});
