/** The steps of docs/tutorial.md, with the defaults of all commands. Each new connection is delayed by two seconds. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, realBinary, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const numbers = [1, 2, 3];
const addresses = (port) => numbers.map((number) => `127.0.0.1:${number}${port}`).join();

async function slowMachine() {
  const network = new OwnNetwork(scopeOfTest());
  network.env = {
    QUORATE_PEERS: addresses(2380),
    QUORATE_CLUSTER_KEY: "cluster.pem",
    ETCDCTL_ENDPOINTS: addresses(2379),
    ETCDCTL_CLUSTER_KEY: "cluster.pem",
  };
  const machine = await network.add("box");
  const ports = numbers.flatMap((number) => [10_000 * number + 2379, 10_000 * number + 2380]);
  const relay = `${import.meta.dirname}/support/slow-relay.ts`;
  await machine.spawn(process.execPath, relay, ...ports.map((port) => `${port + 100}:${port}`)).waitForOutput(/32380/);
  for (const port of ports) {
    const rule = `-t nat -A OUTPUT -p tcp -s 127.0.0.1 --dport ${port} -j DNAT --to 127.0.0.1:${port + 100}`;
    expect(await machine.run("iptables", ...rule.split(" "))).toMatchObject({ code: 0 });
  }
  return machine;
}

test.runIf(canHaveOwnNetwork && realBinary("iptables") !== undefined)(
  "a cluster is bootstrapped, replaces a lost disk and is recovered over links with slow connections",
  { timeout: 600_000 },
  async () => {
    const machine = await slowMachine();
    const members = [];
    const words = (line) => line.split(" ").map((word, at) => (at === 0 ? ownBinary(word) : word));
    const succeed = async (line) => {
      const { code, stdout, stderr } = await machine.run(...words(line));
      expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
      return stdout;
    };
    const start = (number) => {
      const own = `--name m${number} --zone zone-${number} --listen-peer-urls https://127.0.0.1:${number}2380`;
      members[number] = machine.spawn(...words(`quorate start ${own}`));
      return members[number];
    };
    const serving = (number) => start(number).waitForOutput(/ready to serve client requests/, 180_000);
    const whole = async () => {
      expect(await succeed("quoratectl member status")).toContain("Healthy voters: 3 of 3");
      return await succeed("quoratectl get greeting");
    };
    const expectWhole = async () =>
      expect(await waitFor("three voters", whole, { timeoutMs: 120_000 })).toBe("greeting\nhello\n");

    await succeed("quorateutl cluster-key new cluster.pem");
    await Promise.all(numbers.map((number) => start(number).waitForOutput(/waits for its cluster/, 60_000)));
    await succeed("quorate init");
    await succeed("quoratectl put greeting hello");
    await expectWhole();

    await members[2].kill();
    rmSync(join(machine.home, "m2.etcd"), { recursive: true });
    await serving(2);
    await expectWhole();

    await Promise.all([members[2].kill(), members[3].kill()]);
    expect(await succeed("quorate recover --yes")).toMatch(/m1 .* has the newest log, and continues/);
    await Promise.all([serving(2), serving(3)]);
    await expectWhole();
  },
);
