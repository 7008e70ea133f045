/**
 * Four kinds of clients use one lock: Go's `concurrency` package, `etcdctl lock`, the Lock service, and `session.lock`.
 * Meanwhile, members are killed, paused and disconnected. No two clients may hold the lock at once.
 *
 * QUORATE_PROGRAM=etcd-3.6 tests real etcd instead of Quorate.
 */
import { Client } from "@quorate/client";
import { afterEach, expect, test } from "vitest";
import {
  pause,
  PeerNetwork,
  realBinary,
  scaled,
  Scope,
  ServerCluster,
  type ServerMember,
} from "../../support/index.ts";
import {
  type Contest,
  EtcdctlHolder,
  type Holder,
  holdWithGo,
  LibraryHolder,
  ServiceHolder,
  ways,
} from "./lock-holders.ts";

const scope = new Scope();
afterEach(() => scope.close());

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";
/** The three kinds of faults alternate. */
const faultCount = scaled(3, 5);
/** Longer than an election, and longer than the leases. */
const faultMs = 4_000;
const calmMs = 2_000;

async function makeFaults(cluster: ServerCluster, network: PeerNetwork): Promise<string[]> {
  const faults: Readonly<Record<string, (member: ServerMember) => Promise<void>>> = {
    killed: async (member) => {
      await member.kill();
      await pause(faultMs);
      member.start();
    },
    paused: async ({ process }) => {
      process.signal("SIGSTOP");
      await pause(faultMs);
      process.signal("SIGCONT");
    },
    "cut off": async (member) => {
      network.cutOff(member);
      await pause(faultMs);
      network.heal();
    },
  };
  const done: string[] = [];
  for (let i = 0; i < faultCount; i++) {
    const [name, fault] = Object.entries(faults)[i % 3] as [string, (member: ServerMember) => Promise<void>];
    await fault(await cluster.leader());
    done.push(`the leader was ${name}`);
    await pause(calmMs);
  }
  return done;
}

interface Held {
  readonly way: string;
  readonly key: string;
}

/**
 * Returns who held the lock, according to the journals. @throws Error if a client wrote while another one held the
 * lock.
 */
async function replay(client: Client, { lock, journals }: Contest): Promise<Held[]> {
  const { header } = await client.put({ key: Buffer.from("end") });
  const last = header?.revision ?? 0;
  const line = new Map<string, number>();
  const holders: Held[] = [];
  const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0), startRevision: 1 };
  for await (const { events } of client.watch(everything)) {
    for (const { type, kv } of events) {
      const key = Buffer.from(kv.key).toString();
      if (type === "delete") line.delete(key);
      else if (key.startsWith(`${lock}/`)) line.set(key, kv.createRevision);
      else if (key.startsWith(journals)) {
        const holder = Buffer.from(kv.value).toString();
        const first = [...line].reduce((a, b) => (a[1] < b[1] ? a : b), ["nobody", Number.POSITIVE_INFINITY]);
        if (holder !== first[0]) {
          throw new Error(`${holder} wrote at revision ${kv.modRevision}, while ${first[0]} held the lock`);
        }
        if (holders.at(-1)?.key !== holder) holders.push({ way: key.slice(journals.length), key: holder });
      }
      if (kv.modRevision === last) return holders;
    }
  }
  throw new Error("the history ended early");
}

test.skipIf(realBinary("lock-client") === undefined || realBinary("etcdctl-3.6") === undefined)(
  "four kinds of clients never hold a lock at the same time, even if the leader fails",
  { timeout: 240_000 },
  async () => {
    const cluster = await ServerCluster.create(scope, { program });
    const network = await PeerNetwork.between(scope, cluster);
    cluster.startAll();
    await cluster.ready();
    const { endpoints } = cluster;
    const contest = { endpoints, lock: "locks/shared", journals: "journal/" };
    const holders: Holder[] = [];
    for (let i = 0; i < 2; i++) {
      holdWithGo(scope, contest);
      holders.push(new EtcdctlHolder(contest), new ServiceHolder(contest), new LibraryHolder(contest));
    }
    const faults = await makeFaults(cluster, network);
    await cluster.ready();
    const client = new Client({ endpoints, timeoutMs: 30_000 });
    scope.defer(() => client.close());
    const countTurns = async (): Promise<number[]> => {
      const held = await replay(client, contest);
      return ways.map((way) => held.filter((one) => one.way === way).length);
    };
    // On a slow machine, the calm times between the faults are too short for a turn of each client.
    while (Math.min(...(await countTurns())) <= faults.length) await pause(calmMs);
    await Promise.all(holders.map((one) => one.stop()));
    const counts = await countTurns();
    console.log(`held ${ways.map((way, i) => `${counts[i]} times by ${way}`).join(", ")}; ${faults.join(", ")}`);
    expect(Math.min(...counts)).toBeGreaterThan(faults.length);
  },
);
