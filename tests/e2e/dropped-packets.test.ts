/** Members with two peer URLs each, in a network that drops packets. etcdctl keeps its default timeout of 5 s. */
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, pause, type Program, realBinary, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, type Machine, OwnNetwork } from "../support/own-network.ts";

const etcdctl = realBinary("etcdctl-3.5") ?? "";
const slowTimers = ["--election-timeout=5000", "--heartbeat-interval=250"];
const patient = { timeoutMs: 60_000, intervalMs: 500 };

/** Its URL sorts before the one with the host name. */
const virtualIp = ({ name }: Machine): string => `192.0.2.10${name.slice(1)}`;
const peerUrls = (machine: Machine): string[] => [virtualIp(machine), machine.name].map((at) => `http://${at}:2380`);

async function succeed(machine: Machine, line: string): Promise<string> {
  const { code, stdout, stderr } = await machine.run("sh", "-ec", line);
  expect(code, `${line}\n${stderr}`).toBe(0);
  return stdout;
}

async function startCluster(timers: readonly string[]) {
  const network = new OwnNetwork(scopeOfTest());
  const desk = await network.add("desk");
  const machines: Machine[] = [];
  for (const name of ["m1", "m2", "m3", "m4"]) machines.push(await network.add(name));
  for (const machine of machines) await succeed(machine, `ip address add ${virtualIp(machine)}/24 dev eth0`);
  const start = (machine: Machine, members: readonly Machine[], state: string): Program =>
    machine.spawn(
      ownBinary("quorate"),
      `--name=${machine.name}`,
      "--listen-peer-urls=http://0.0.0.0:2380",
      "--listen-client-urls=http://0.0.0.0:2379",
      `--advertise-client-urls=http://${machine.name}:2379`,
      `--initial-advertise-peer-urls=${peerUrls(machine).join()}`,
      `--initial-cluster=${members.flatMap((one) => peerUrls(one).map((url) => `${one.name}=${url}`)).join()}`,
      `--initial-cluster-state=${state}`,
      "--unsafe-no-fsync",
      ...timers,
    );
  const ctl = (at: Machine, words: string): Promise<string> =>
    succeed(desk, `${etcdctl} --endpoints=${at.name}:2379 ${words}`);
  const idOf = async (machine: Machine): Promise<string> =>
    new RegExp(`^(\\w+), .*//${machine.name}:2380`, "m").exec(await ctl(follower, "member list"))?.[1] ?? "";
  const first = machines.slice(0, 3);
  await Promise.all(first.map((one) => start(one, first, "new").waitForOutput(/ready to serve client/, 60_000)));
  const [leader, follower, other, empty] = machines;
  await succeed(desk, `${etcdctl} --endpoints=m1:2379,m2:2379,m3:2379 move-leader ${await idOf(leader)}`);
  /** No machine has this hardware address, so the sender gets no error. */
  const dropPacketsTo = async (ip: string): Promise<void> => {
    for (const machine of [desk, ...machines])
      await succeed(machine, `ip neighbour replace ${ip} dev eth0 lladdr 02:00:00:00:00:99 nud permanent`);
  };
  const doctor = async (endpoints: string): Promise<string[]> => {
    const { stdout } = await desk.run(ownBinary("quoratectl"), `--endpoints=${endpoints}`, "doctor", "-w", "json");
    return JSON.parse(stdout).findings.map(({ code, subject }) => `${code} ${subject}`.trim());
  };
  return { desk, machines, leader, follower, other, empty, start, ctl, idOf, dropPacketsTo, doctor };
}

type Cluster = Awaited<ReturnType<typeof startCluster>>;

const firstUrlFaults: Record<string, (cluster: Cluster) => Promise<void>> = {
  "drops packets": ({ leader, dropPacketsTo }) => dropPacketsTo(virtualIp(leader)),
  "leads to another member": async ({ leader, follower, machines }) => {
    await succeed(leader, `ip address delete ${virtualIp(leader)}/24 dev eth0`);
    await succeed(follower, `ip address add ${virtualIp(leader)}/24 dev eth0`);
    for (const machine of machines) await succeed(machine, "ip neighbour flush all");
  },
};

const dropLargePackets = (bridge: Machine, to: Machine): Promise<string> =>
  succeed(bridge, `tc qdisc replace dev to-${to.name} root tbf rate 100mbit burst 1400 latency 50ms`);
const largePut = `put k ${"v".repeat(5000)}`;

describe.skipIf(!canHaveOwnNetwork || etcdctl === "")("dropped packets", { timeout: 240_000 }, () => {
  test.each(Object.keys(firstUrlFaults))(
    "a follower renews leases and changes members while the leader's first peer URL %s",
    async (fault) => {
      const cluster = await startCluster(slowTimers);
      const { desk, machines, leader, follower, empty, start, ctl, idOf } = cluster;
      await firstUrlFaults[fault](cluster);
      // Raft's streams move to the second URL after their timeouts, which may cause an election.
      await pause(18_000);
      await succeed(desk, `${etcdctl} --endpoints=m1:2379,m2:2379,m3:2379 move-leader ${await idOf(leader)}`);
      const [, lease] = (await ctl(follower, "lease grant 8")).split(" ");
      for (let i = 0; i < 5; i++)
        await succeed(desk, `timeout 3 ${etcdctl} --endpoints=m2:2379 lease keep-alive --once ${lease}`);
      expect(await ctl(follower, `lease timetolive ${lease}`)).toContain("remaining");

      await ctl(follower, `member add m4 --learner --peer-urls=${peerUrls(empty).join()}`);
      await start(empty, machines, "existing").waitForOutput(/ready to serve client/, 60_000);
      const id = await idOf(empty);
      await ctl(follower, `member promote ${id}`);
      await succeed(desk, `${ownBinary("quoratectl")} --endpoints=m2:2379 member plan --remove m4`);
      await ctl(follower, `member update ${id} --peer-urls=http://m4:2380`);
      await ctl(follower, `member remove ${id}`);
    },
  );

  test("doctor names a machine that is off, and etcdctl updates and removes its member", async () => {
    const { desk, follower, other, ctl, idOf, dropPacketsTo, doctor } = await startCluster(slowTimers);
    const id = await idOf(other);
    const [ip] = (await succeed(desk, "getent ahostsv4 m3")).split(" ");
    for (const address of [ip, virtualIp(other), "192.0.2.200"]) await dropPacketsTo(address);
    await waitFor("doctor's finding", async () => (await doctor("m1:2379")).includes("member-dead m3"), patient);
    await ctl(follower, `member update ${id} --peer-urls=http://192.0.2.200:2380`);
    await ctl(follower, `member remove ${id}`);
  });

  test("a voter shuts down gracefully next to a spare that has just frozen", async () => {
    const network = new OwnNetwork(scopeOfTest());
    const machines: Machine[] = [];
    for (const name of ["m1", "m2", "m3", "m4"]) machines.push(await network.add(name));
    const access = ["--insecure", "--peers=m1,m2,m3"];
    const members = machines.map((one) => one.spawn(ownBinary("quorate"), "start", ...access, ...slowTimers));
    await succeed(machines[0], `${ownBinary("quorate")} init ${access.join(" ")} --timeout=60s`);
    await Promise.all(members.map((member) => member.waitForOutput(/ready to serve client/, 60_000)));
    members[3].signal("SIGSTOP");
    await members[2].stop(15_000).finally(() => members[3].signal("SIGKILL"));
    expect(members[2].output).toContain("closed etcd server");
  });

  test("a watch that requires a leader ends at a follower that large packets do not reach", async () => {
    const { desk, leader, follower, ctl } = await startCluster([]);
    await ctl(leader, "put k small");
    const watch = desk.spawn(etcdctl, "--endpoints=m2:2379", "watch", "k", "--rev=1");
    await watch.waitForOutput(/small/);
    await dropLargePackets(desk, follower);
    await ctl(leader, largePut);
    await watch.waitForOutput(/no leader/, 40_000);
  });

  test("doctor reports stalled writes and no restarts if the leader's large packets vanish", async () => {
    const { desk, leader, follower, other, doctor } = await startCluster([]);
    for (const machine of [follower, other]) await dropLargePackets(desk, machine);
    leader.spawn(etcdctl, ...largePut.split(" "));
    const hasReconnected = async (): Promise<boolean> =>
      /"reconnections":[3-9]/.test(
        (await leader.run(ownBinary("quoratectl"), "member", "status", "-w", "json")).stdout,
      );
    await waitFor("three broken streams", hasReconnected, patient);
    const names = await doctor("m1:2379");
    expect(names).toContain("writes-stalled");
    expect(names.join()).not.toContain("member-flapping");
  });
});
