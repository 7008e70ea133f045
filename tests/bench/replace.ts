// `npm run bench -- --replace`: writes during the replacement of a member, and the time of a replacement next to etcd's.
import { Client } from "@quorate/client";
import { pause, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { fillMebibytes } from "./backup.ts";
import { newDataDir, quotaFlag } from "./bench-data.ts";
import { withClient } from "./member-calls.ts";

export interface ReplaceOptions {
  readonly rounds: number;
  readonly servers: readonly string[];
  readonly mebibytes: number;
}

export interface ReplaceResult {
  readonly server: string;
  /** What was measured, with its unit. */
  readonly what: string;
  readonly value: number;
}

const putsPerSecond = 1000;
/** etcd refuses changes of members until they have been connected for 5 s. */
const settleMs = 5500;
const often = { intervalMs: 10, timeoutMs: 180_000 } as const;

async function withCluster<T>(server: string, body: (cluster: ServerCluster) => Promise<T>): Promise<T> {
  const scope = new Scope();
  try {
    return await body(
      await ServerCluster.start(scope, { program: server, flags: [quotaFlag], dir: newDataDir(scope) }),
    );
  } finally {
    await scope.close();
  }
}

/** Quorate needs one line. For etcd, each step is repeated until it is accepted. Resolves in the final configuration. */
async function replace(cluster: ServerCluster, old: ServerMember): Promise<void> {
  const contact = cluster.members.find((member) => member !== old) as ServerMember;
  const added = await cluster.join();
  await withClient(contact.clientUrl, async (client) => {
    const oldId = (await client.memberList()).members.find(({ name }) => name === old.name)?.id;
    if (oldId === undefined) throw new Error(`${old.name} is no member`);
    if (!added.program.startsWith("etcd")) {
      await added
        .startJoining([contact.clientUrl], `--replace=${old.name}`)
        .waitForOutput(/Operation \w+ succeeded/, often.timeoutMs);
      return;
    }
    const id = (await client.memberAdd([added.peerUrl], true)).member?.id;
    if (id === undefined) throw new Error("member add returned no member");
    added.start();
    await waitFor("the promotion", () => client.memberPromote(id), often);
    await waitFor("the removal", () => client.memberRemove(oldId), often);
  });
}

/** Each member has a client that starts there, and moves on only if the member sends it away. */
async function writesDuring(
  cluster: ServerCluster,
  work: () => Promise<void>,
): Promise<{ failed: number; pauseMs: number; slowestMs: number }> {
  const { endpoints } = cluster;
  const clients = endpoints.map(
    (_, at) => new Client({ endpoints: [...endpoints.slice(at), ...endpoints.slice(0, at)] }),
  );
  const value = Buffer.alloc(256, "v");
  const result = { failed: 0, pauseMs: 0, slowestMs: 0 };
  let answeredMs = 0;
  let isMeasuring = false;
  let isOver = false;
  const calls: Promise<void>[] = [];
  const put = async (number: number): Promise<void> => {
    const sentMs = performance.now();
    try {
      await clients[number % clients.length]?.put({ key: Buffer.from(`busy/${number % 1000}`), value });
      if (isMeasuring) result.pauseMs = Math.max(result.pauseMs, performance.now() - answeredMs);
      answeredMs = performance.now();
    } catch {
      result.failed += 1;
    }
    if (isMeasuring) result.slowestMs = Math.max(result.slowestMs, performance.now() - sentMs);
  };
  const send = async (): Promise<void> => {
    for (const startedMs = performance.now(); !isOver; await pause(1)) {
      while (calls.length < ((performance.now() - startedMs) / 1000) * putsPerSecond) calls.push(put(calls.length));
    }
  };
  const sending = send();
  try {
    await pause(settleMs);
    isMeasuring = true;
    await work();
    await pause(3000);
  } finally {
    isOver = true;
    await sending;
    await Promise.all(calls);
    await Promise.all(clients.map((client) => client.close()));
  }
  return result;
}

async function memberOf(cluster: ServerCluster, role: "leader" | "follower"): Promise<ServerMember> {
  const leader = await cluster.leader();
  return cluster.members.find((member) => (member === leader) === (role === "leader")) as ServerMember;
}

export async function runReplace({ rounds, servers, mebibytes }: ReplaceOptions): Promise<readonly ReplaceResult[]> {
  const results: ReplaceResult[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const server of round % 2 === 0 ? servers : servers.toReversed()) {
      const report = (what: string, value: number): void => {
        results.push({ server, what, value });
        console.log(`${server.padEnd(9)} ${what.padEnd(46)} ${value.toFixed(0)}`);
      };
      for (const role of ["follower", "leader"] as const) {
        const { failed, pauseMs, slowestMs } = await withCluster(server, async (cluster) => {
          const old = await memberOf(cluster, role);
          return await writesDuring(cluster, () => replace(cluster, old));
        });
        report(`replace a ${role}: failed puts`, failed);
        report(`replace a ${role}: longest pause of writes, ms`, pauseMs);
        report(`replace a ${role}: slowest put, ms`, slowestMs);
        if (failed > 0 && !server.startsWith("etcd")) process.exitCode = 1;
      }
      await withCluster(server, async (cluster) => {
        await Promise.all([
          withClient(cluster.endpoints[0] as string, (client) => fillMebibytes(client, mebibytes)),
          pause(settleMs),
        ]);
        const old = await memberOf(cluster, "follower");
        const startedMs = performance.now();
        await replace(cluster, old);
        report(`replace a member with ${mebibytes} MiB, ms`, performance.now() - startedMs);
      });
    }
  }
  return results;
}
