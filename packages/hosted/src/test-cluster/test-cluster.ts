/** A real cluster for tests. Its members run in one worker thread, with memory in place of disks. */
import { once } from "node:events";
import {
  type ConnectOptions,
  type Etcd,
  InputError,
  type LeaseId,
  parseHexId,
  toLeaseId,
  type User,
} from "@quorate/client";
import { demand } from "@quorate/client/input";
import { OwnedClients } from "../clients.ts";
import { Thread } from "../thread.ts";
import type { ClusterHost } from "./cluster-host.ts";
import { clusterPlanOf, type TestClusterOptions } from "./options.ts";

/** Each fault resolves when the majority has a leader again, or at once if no majority is left. */
export interface TestMember {
  /** `m1`, `m2`, and so on. */
  readonly name: string;
  /** The client URL. It stays the same after a restart. */
  readonly endpoint: string;
  /** Returns a client that uses only this member. */
  client(options?: ConnectOptions): Etcd;
  /** Ends the member like SIGKILL. It keeps its data. */
  kill(): Promise<void>;
  /** Starts the member. A running one is killed first. */
  restart(): Promise<void>;
  /** Freezes the member like SIGSTOP: its connections stay open, and nothing answers. */
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Erases the data. A running member rejoins at once, a killed one at `restart()`. An only member starts empty. */
  wipe(): Promise<void>;
}

/** Members, or their names. */
export type Side = TestMember | string | readonly (TestMember | string)[];

export interface TestCluster extends AsyncDisposable {
  /** The client URLs, for any client of etcd. */
  readonly endpoints: string[];
  readonly members: readonly TestMember[];
  /** With the option `tls`: the certificate that clients must trust, in PEM. */
  readonly tls: { readonly ca: string } | undefined;
  /** With the option `auth`: the user `root`. */
  readonly user: User | undefined;
  /** Returns a new client. It is closed together with the cluster. */
  client(options?: ConnectOptions): Etcd;
  leader(): Promise<TestMember>;
  /** Resolves with the killed member when a new leader serves. */
  killLeader(): Promise<TestMember>;
  /** Lets members reach only their own side. Those in no side form one more. Clients still reach all members. */
  partition(...sides: readonly Side[]): Promise<void>;
  heal(): Promise<void>;
  /** Ends a lease now. A session that is given, or that belongs to a `client()`, has noticed when this resolves. */
  expire(sessionOrLeaseId: { readonly leaseId: bigint } | bigint | string): Promise<void>;
  /** Drops the history before the current revision, and returns that revision. */
  compact(): Promise<number>;
  /** The next put, deletion or writing transaction happens, but its connection breaks before the response. */
  loseAnswer(): Promise<void>;
  /**
   * Ends all faults and leases, and leaves only the keys of `seed`. Clients stay open. Revisions go on, unless most members
   * were wiped or a client has changed the members or locked out `user`: then the first members start again without data.
   */
  reset(): Promise<void>;
  close(): Promise<void>;
}

function indexesOf(members: readonly TestMember[], sides: readonly Side[]): number[][] {
  const names = members.map(({ name }) => name).join(", ");
  const indexes = sides.map((side) =>
    [side].flat().map((given) => {
      const index = members.findIndex((member) => member === given || member.name === given);
      demand(index >= 0, "a member of a side", `in cluster.members, or one of ${names}`, given);
      return index;
    }),
  );
  const named = indexes.flat();
  if (new Set(named).size < named.length) throw new InputError("a member can be on one side only");
  if (indexes.filter((side) => side.length > 0).length + Math.sign(members.length - named.length) < 2) {
    throw new InputError(`a partition needs two sides; the members are ${names}`);
  }
  return indexes;
}

function leaseIdOf(given: Parameters<TestCluster["expire"]>[0]): LeaseId {
  const id = typeof given === "object" ? given?.leaseId : given;
  // Clients show IDs in decimal, and etcdctl in hexadecimal.
  const parsed = typeof id !== "string" ? id : /^-?\d+$/.test(id) ? BigInt(id) : parseHexId(id);
  demand(
    typeof parsed === "bigint",
    "the argument of expire",
    "a session, or a lease ID as a bigint or a string",
    given,
  );
  return toLeaseId(parsed);
}

/** A thread that has not ended by itself after this time is terminated. */
const exitMsMax = 5000;

/** Lets sessions find out now whether their leases exist. */
async function check(sessions: readonly { check?(): Promise<void> }[]): Promise<void> {
  await Promise.allSettled(sessions.map(async (session) => await session.check?.()));
}

/** Starts a cluster, and resolves when it serves. @throws InputError for a wrong option. */
export async function testCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const plan = clusterPlanOf(options);
  const thread = new Thread<ClusterHost>("cluster");
  const started = await thread.call("start", plan).catch(async (error: unknown) => {
    await thread.close();
    throw error;
  });
  const endpoints = started.members.map(({ endpoint }) => endpoint);
  const tls = started.ca === undefined ? undefined : { ca: started.ca };
  const clients = new OwnedClients("cluster");
  const client = (more: ConnectOptions = {}): Etcd => {
    // With the ID, the client need not ask most members for it before its first call.
    const own = more.endpoints === undefined ? { clusterId: started.clusterId } : {};
    return clients.open({ endpoints, tls, user: plan.root, ...own, ...more });
  };
  const members = started.members.map(
    ({ name, endpoint }, index): TestMember => ({
      name,
      endpoint,
      client: (more) => client({ endpoints: endpoint, followMembers: false, ...more }),
      kill: () => thread.call("kill", index),
      restart: () => thread.call("restart", index),
      pause: () => thread.call("pause", index, true),
      resume: () => thread.call("pause", index, false),
      wipe: () => thread.call("wipe", index),
    }),
  );
  let closed: Promise<void> | undefined;
  const endThread = async (): Promise<void> => {
    // The thread ends before it can answer, so this call always rejects.
    await Promise.race([thread.call("exit").catch(() => undefined), once(AbortSignal.timeout(exitMsMax), "abort")]);
    await thread.close();
  };
  const close = (): Promise<void> => (closed ??= clients.close().then(endThread));
  return {
    endpoints: [...endpoints],
    members,
    tls,
    user: plan.root,
    client,
    leader: async () => members[await thread.call("leader")] as TestMember,
    killLeader: async () => members[await thread.call("killLeader")] as TestMember,
    partition: async (...sides) => await thread.call("partition", indexesOf(members, sides)),
    heal: () => thread.call("partition", []),
    expire: async (given) => {
      const id = leaseIdOf(given);
      await thread.call("expire", id);
      await check([
        given as object,
        ...clients.sessions.filter((session) => session.leaseId === id && session !== given),
      ]);
    },
    compact: () => thread.call("compact"),
    loseAnswer: () => thread.call("loseAnswer"),
    reset: async () => {
      await thread.call("reset");
      await check(clients.sessions);
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}
