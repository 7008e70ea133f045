/** Random faults in clusters of Quorate and etcd. No acknowledged write may be lost, and all members must stay equal. */
import { SeededRandom } from "@quorate/base";
import { Writers } from "../../e2e/support/writers.ts";
import {
  ctl,
  ownBinary,
  pause,
  PeerNetwork,
  runProgram,
  type Scope,
  ServerCluster,
  type ServerMember,
  statuses,
  waitFor,
} from "../../support/index.ts";
import { allKeys, etcdctl, quickMemberChanges } from "../etcd/support.ts";
import { check, checkEqual } from "./scenarios.ts";

/** Clusters with at least one real member. Etcd 3.7 crashes on entries of 3.5, so they are never together. */
const mixes: readonly (readonly string[])[] = [
  ["quorate", "quorate", "etcd-3.6"],
  ["quorate", "quorate", "etcd-3.7"],
  ["quorate", "etcd-3.6", "etcd-3.7"],
  ["quorate", "quorate", "etcd-3.5"],
  ["quorate", "etcd-3.5", "etcd-3.6"],
  ["quorate", "quorate", "etcd-3.4"],
];

const faultsPerRun = 6;

class ChaosRun {
  readonly #random: SeededRandom;
  readonly #cluster: ServerCluster;
  readonly #network: PeerNetwork;
  readonly #folder: string;
  readonly done: string[] = [];

  constructor(random: SeededRandom, cluster: ServerCluster, network: PeerNetwork, folder: string) {
    this.#random = random;
    this.#cluster = cluster;
    this.#network = network;
    this.#folder = folder;
  }

  #pick<T>(list: readonly T[]): T {
    return list[this.#random.below(list.length)] as T;
  }

  /** Upkeep on a member. It may fail while the cluster has faults. */
  async #upkeep(member: ServerMember): Promise<void> {
    const endpoints = [member.clientUrl];
    const kind = this.#pick(["compaction", "defragmentation", "snapshot"]);
    this.done.push(`${kind} on ${member.name}`);
    if (kind === "defragmentation") await ctl(["defrag"], { endpoints });
    else if (kind === "snapshot") {
      const file = `${this.#folder}/${this.done.length}.db`;
      await runProgram(ownBinary("quoratectl"), ["--endpoints", member.clientUrl, "snapshot", "save", file]);
    } else {
      const [status] = await statuses({ endpoints }).catch(() => []);
      const revision = (status?.revision ?? 0) - this.#random.below(200);
      if (revision > 0) await ctl(["compaction", String(revision)], { endpoints });
    }
  }

  async #fault(member: ServerMember): Promise<void> {
    const kind = this.#pick(["kill", "pause", "partition", "member change"]);
    this.done.push(`${kind} of ${member.name} (${member.program})`);
    if (kind === "kill") {
      await member.kill();
      await pause(this.#random.below(500));
      member.start();
      await member.ready();
    } else if (kind === "pause") {
      member.process.signal("SIGSTOP");
      await pause(200 + this.#random.below(2500));
      member.process.signal("SIGCONT");
    } else if (kind === "partition") {
      this.#network.cutOff(member);
      await pause(200 + this.#random.below(2500));
      this.#network.heal();
    } else {
      const url = `--peer-urls=http://127.0.0.1:${1 + this.done.length}`;
      const { stdout } = await ctl(["member", "add", "guest", "--learner", url], { endpoints: [member.clientUrl] });
      const id = /Member\s+([0-9a-f]+) added/.exec(stdout)?.[1];
      if (id !== undefined) await waitFor("the removal", () => etcdctl([member], "member", "remove", id));
    }
  }

  async run(): Promise<void> {
    for (let i = 0; i < faultsPerRun; i++) {
      const upkeep = this.#upkeep(this.#pick(this.#cluster.members));
      await this.#fault(this.#pick(this.#cluster.members));
      await upkeep;
    }
  }
}

/** Runs one cluster with random faults. Throws an error with the list of faults if something is wrong. */
export async function runChaos(scope: Scope, seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const members = mixes[random.below(mixes.length)] as readonly string[];
  const flags = [quickMemberChanges, "--snapshot-count=200"];
  const cluster = await ServerCluster.create(scope, { program: "quorate", members, flags });
  const network = await PeerNetwork.between(scope, cluster);
  cluster.startAll();
  await cluster.ready();
  const writers = new Writers(cluster.endpoints, "chaos/", 4, 1);
  scope.defer(() => writers.stop());
  const run = new ChaosRun(random, cluster, network, scope.dir("chaos"));
  try {
    await run.run();
    const count = writers.count;
    await waitFor("writes after the faults", () => writers.count > count + 20);
    await writers.stop();
    await checkEqual(cluster.members);
    for (const member of cluster.members) {
      const missing = writers.missingFrom(await allKeys(member, "chaos/"));
      check(
        missing.length === 0,
        `${member.name} lost ${missing.length} acknowledged writes, first ${missing[0]?.key}`,
      );
    }
  } catch (error) {
    throw new Error(`seed ${seed}, ${members.join(", ")}: ${String(error)}\n  ${run.done.join("\n  ")}`, {
      cause: error,
    });
  }
}
