/** Scenarios with Quorate and etcd. Each one works with one version of etcd, and throws an error if it fails. */
import { join } from "node:path";
import { Client, prefixEnd, Session } from "@quorate/client";
import { Writers } from "../../e2e/support/writers.ts";
import {
  initialCluster,
  ownBinary,
  realBinary,
  runProgram,
  scaled,
  type Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../../support/index.ts";
import {
  addMember,
  allKeys,
  etcdctl,
  hashes,
  promote,
  putMany,
  quickMemberChanges,
  remove,
  shortLog,
  transferLeadership,
} from "../etcd/support.ts";

/** Who does the first part of the scenario, for example has the cluster that the other one joins. */
export type Direction = "etcd first" | "Quorate first";

export interface Scenario {
  readonly name: string;
  /** False if etcd cannot do this between its own versions either. */
  isPossible?(etcd: string, direction: Direction): boolean;
  /** @param etcd a real program, for example `etcd-3.6`. */
  run(scope: Scope, etcd: string, direction: Direction): Promise<void>;
}

export function check(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new Error(problem);
}

const isOld = (etcd: string): boolean => etcd === "etcd-3.4" || etcd === "etcd-3.5";

export async function checkEqual(members: readonly ServerMember[]): Promise<void> {
  await waitFor("equal hashes on all members", async () => (await hashes(members)).distinct.length === 1);
}

/**
 * Starts a cluster that the other program can join. A member of an older version keeps the cluster version low, so with
 * Quorate first there is one.
 */
async function hostCluster(scope: Scope, etcd: string, direction: Direction, flags: readonly string[] = []) {
  const members = direction === "etcd first" ? [etcd] : ["quorate", etcd];
  const cluster = await ServerCluster.start(scope, {
    program: members[0] ?? etcd,
    members,
    flags: [quickMemberChanges, ...flags],
  });
  const [host] = cluster.members as [ServerMember];
  if (members.length > 1) await transferLeadership(cluster, host);
  return { cluster, host, guest: direction === "etcd first" ? "quorate" : etcd };
}

const joinAsVoter: Scenario = {
  name: "join as a voter from the log, lead, transfer, be removed",
  async run(scope, etcd, direction) {
    const { cluster, host, guest } = await hostCluster(scope, etcd, direction);
    await putMany(host, "k/", 100);
    const joined = await addMember(cluster, host, guest);
    await checkEqual(cluster.running());
    await transferLeadership(cluster, joined);
    await putMany(joined, "l/", 50);
    await transferLeadership(cluster, host);
    await remove(host, joined);
    await putMany(host, "m/", 50);
    await checkEqual(cluster.running());
  },
};

const joinAsLearner: Scenario = {
  name: "join as a learner, be promoted",
  async run(scope, etcd, direction) {
    const { cluster, host, guest } = await hostCluster(scope, etcd, direction);
    await putMany(host, "k/", 100);
    const learner = await addMember(cluster, host, guest, { learner: true });
    await promote(host, learner);
    await putMany(learner, "l/", 50);
    await checkEqual(cluster.running());
  },
};

const joinFromSnapshot: Scenario = {
  name: "join from a snapshot",
  async run(scope, etcd, direction) {
    const { cluster, host, guest } = await hostCluster(scope, etcd, direction);
    await host.stop();
    host.flags.push(...shortLog(host.program));
    host.start();
    await Promise.all(cluster.running().map((member) => member.ready()));
    // Etcd 3.4 and 3.5 always keep 5,000 entries.
    await putMany(host, "k/", isOld(host.program) ? 5_300 : 500);
    if (cluster.members.length > 1) await transferLeadership(cluster, host);
    const joined = await addMember(cluster, host, guest);
    await checkEqual(cluster.running());
    const output = direction === "etcd first" ? joined.process.output : host.process.output;
    check(/snapshot/.test(output), "no snapshot was sent");
  },
};

/** Watches a prefix until it is told to stop, and notes all keys. */
class KeyWatch {
  readonly seen = new Set<string>();
  readonly #abort = new AbortController();
  readonly #ended: Promise<void>;

  constructor(client: Client, prefix: string) {
    this.#ended = this.#watch(client, Buffer.from(prefix)).catch((error: unknown) => {
      if (!this.#abort.signal.aborted) throw error;
    });
    // `stop` throws the error.
    this.#ended.catch(() => undefined);
  }

  async #watch(client: Client, key: Buffer): Promise<void> {
    const request = { key, rangeEnd: prefixEnd(key), startRevision: 1 };
    for await (const { events } of client.watch(request, { signal: this.#abort.signal })) {
      for (const { kv } of events) this.seen.add(Buffer.from(kv.key).toString());
    }
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#ended;
  }
}

const replaceUnderLoad: Scenario = {
  name: "replace all members and back, under load, with a watch and a lease",
  // A cluster of version 3.6 takes no members of an older version.
  isPossible: (etcd) => !isOld(etcd),
  async run(scope, etcd, direction) {
    const [first, second] = direction === "etcd first" ? [etcd, "quorate"] : ["quorate", etcd];
    const cluster = await ServerCluster.start(scope, { program: first, flags: [quickMemberChanges] });
    const original = [...cluster.members];
    const replacements: ServerMember[] = [];
    for (const program of [second, second, second, first, first, first]) {
      replacements.push(await cluster.join(undefined, program));
    }
    const client = new Client({ endpoints: cluster.endpoints.map((url) => new URL(url).host) });
    scope.defer(() => client.close());
    const session = await Session.open(client, { ttlSeconds: 10 });
    await client.put({ key: Buffer.from("leased"), value: Buffer.from("1"), lease: session.leaseId });
    const watch = new KeyWatch(client, "load/");
    const writers = new Writers(cluster.endpoints, "load/", 4, scaled(20, 2));
    scope.defer(() => writers.stop());
    const leaving = [...original, ...replacements];
    for (const member of replacements) {
      const old = leaving.shift() as ServerMember;
      const via = cluster.running().find((one) => one !== old) as ServerMember;
      await addMember(cluster, via, member.program, { member });
      // An etcd that is not the leader keeps sending requests to a removed leader, until they time out.
      await transferLeadership(cluster, via);
      await remove(via, old);
    }
    await writers.stop();
    const [left] = cluster.running() as [ServerMember];
    const stored = await allKeys(left, "load/");
    check(writers.count > 100 && writers.missingFrom(stored).length === 0, "an acknowledged write is lost");
    await waitFor("the watch to see every key", () => [...stored.keys()].every((key) => watch.seen.has(key)));
    await watch.stop();
    check(!session.signal.aborted && (await allKeys(left, "leased")).size === 1, "the lease is lost");
    await session.close();
    await checkEqual(cluster.running());
  },
};

const alternatingPrograms: Scenario = {
  name: "ten switches of the program on one data directory, after stops and after kill -9",
  // Etcd 3.6 does not hand a directory over to an older version either.
  isPossible: (etcd, direction) => !isOld(etcd) || direction === "etcd first",
  async run(scope, etcd, direction) {
    // From an older version there is only one way, so that the next versions take over.
    const chain = isOld(etcd)
      ? [
          etcd,
          etcd,
          "quorate",
          "etcd-3.6",
          "quorate",
          "etcd-3.7",
          "quorate",
          "etcd-3.7",
          "quorate",
          "etcd-3.7",
          "quorate",
        ]
      : Array.from({ length: 11 }, (_, i) => ((i % 2 === 0) === (direction === "etcd first") ? etcd : "quorate"));
    const cluster = await ServerCluster.create(scope, { program: chain[0] ?? etcd, members: 1 });
    const [member] = cluster.members as [ServerMember];
    for (const [i, program] of chain.entries()) {
      member.program = program;
      member.start();
      await member.ready();
      const keys = await allKeys(member, "k/");
      check(keys.size === i * 60, `after switch ${i} to ${program}, ${keys.size} of ${i * 60} keys are there`);
      await putMany(member, `k/${i}/`, 60);
      await (i % 2 === 0 ? member.stop() : member.kill());
    }
  },
};

const backup: Scenario = {
  name: "restore a snapshot of the other, and start it",
  async run(scope, etcd, direction) {
    const [saver, starter] = direction === "etcd first" ? [etcd, "quorate"] : ["quorate", etcd];
    const source = await ServerCluster.start(scope, { program: saver, members: 1 });
    const [member] = source.members as [ServerMember];
    await putMany(member, "k/", 200);
    const file = join(scope.dir("backup"), "backup.db");
    const run = async (command: string, ...args: string[]): Promise<void> => {
      const { code, stderr } = await runProgram(command, args);
      check(code === 0, `${command} ${args.join(" ")} failed: ${stderr}`);
    };
    await run(ownBinary("quoratectl"), "--endpoints", member.clientUrl, "snapshot", "save", file);
    const restored = await ServerCluster.create(scope, { program: starter, members: 3 });
    const all = initialCluster(restored.members);
    for (const { name, peerUrl, dataDir } of restored.members) {
      const own = ["--name", name, "--data-dir", dataDir];
      // The program that starts the files did not write them.
      if (starter === "quorate") {
        const utl = realBinary("etcdutl-3.6") ?? "";
        const urls = ["--initial-cluster", all, "--initial-advertise-peer-urls", peerUrl];
        await run(utl, "snapshot", "restore", file, ...own, ...urls);
      } else await run(ownBinary("quorateutl"), "snapshot", "restore", file, ...own, "--cluster", all);
    }
    restored.startAll();
    await restored.ready();
    check((await allKeys(restored.members[0] as ServerMember, "k/")).size === 200, "keys of the backup are missing");
    await etcdctl(restored.members, "put", "k/after", "1");
    await checkEqual(restored.members);
  },
};

export const scenarios: readonly Scenario[] = [
  joinAsVoter,
  joinAsLearner,
  joinFromSnapshot,
  replaceUnderLoad,
  alternatingPrograms,
  backup,
];
