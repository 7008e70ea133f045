// `npm run bench -- --aged`: the same work on a new member, and on members with a long history.
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { connect, type Etcd } from "@quorate/client";
import { type Age, agedKeyCount, agedLock, ageStore } from "../support/aging.ts";
import { ownBinary, pause, runProgram, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { latenciesUntil } from "./backup.ts";
import { newDataDir, quotaFlag } from "./bench-data.ts";
import { databaseStatus, untilAnswered, withClient } from "./member-calls.ts";
import { threadMicrosOf } from "./usage.ts";

export interface AgedOptions {
  readonly rounds: number;
  readonly servers: readonly string[];
  /** 1 for the full size. */
  readonly scale: number;
}

interface AgedResult {
  readonly subject: string;
  /** What was measured, with its unit. */
  readonly what: string;
  /** NaN if the command has failed. */
  readonly value: number;
}

interface Subject {
  readonly scope: Scope;
  readonly dir: string;
  readonly cluster: ServerCluster;
  readonly member: ServerMember;
  readonly etcd: Etcd;
  readonly report: (what: string, value: number) => void;
}

const patient = { timeoutMs: 600_000 };
const configKey = Buffer.from("config/a");

const ctlArgs = ({ member }: Subject, args: readonly string[]): string[] => [
  `--endpoints=${member.clientUrl}`,
  ...args,
];

/** Runs `quoratectl` with its default timeouts. It has failed unless it prints `wanted`. */
async function timeCommand(subject: Subject, what: string, wanted: RegExp, ...args: string[]): Promise<void> {
  const startedMs = performance.now();
  const { stdout, stderr } = await runProgram(ownBinary("quoratectl"), ctlArgs(subject, args), patient);
  const isRight = wanted.test(stdout + stderr);
  subject.report(`${what}: ms`, isRight ? performance.now() - startedMs : Number.NaN);
  if (!isRight && subject.member.program === "quorate") throw new Error(`${args.join(" ")}\n${stdout}${stderr}`);
}

async function measureHistory(subject: Subject, { rewrites }: Age): Promise<void> {
  const { etcd, member, report, scope } = subject;
  const config = etcd.keyspace("config/");
  for (const key of ["a", "b"]) await config.put(key, "first");
  await ageStore(etcd.client, { rewrites, shortLivedKeys: 0 });
  await config.put("a", "second");
  const { revision, sizeMegabytes } = await databaseStatus(member.clientUrl);
  report("database: MiB", sizeMegabytes);
  await timeCommand(subject, "history of a key with two versions", /first/, "history", "config/a");

  const target = join(subject.dir, "target");
  const args = ctlArgs(subject, ["backup", "run", target]);
  const agent = scope.spawn({ name: "agent", command: ownBinary("quoratectl"), args });
  await agent.waitForOutput(/saved a snapshot/, patient.timeoutMs);
  await agent.stop();
  const snapshot = readdirSync(target, { recursive: true, encoding: "utf8" }).find((name) => /snapshot-/.test(name));
  report("a snapshot of the agent: MB", statSync(join(target, snapshot ?? "snapshot")).size / 1e6);

  await etcd.client.deleteRange({ key: Buffer.from("config/"), rangeEnd: Buffer.from("config0") });
  const undo = ["undo", "--prefix", "config/"];
  await timeCommand(subject, "undo, the search for deletions", /2 keys in one request/, ...undo);
  const fromBackup = [...undo, `--from=${target}`, `--to-revision=${revision}`, "--yes"];
  await timeCommand(subject, "undo --from for two keys", /config\/b/, ...fromBackup);
}

async function measureDefragmentation({ etcd: { client }, member, report }: Subject): Promise<void> {
  let isOver = false;
  let failures = 0;
  const value = Buffer.alloc(1000, "v");
  const put = (_client: unknown, number: number): Promise<unknown> =>
    client.put({ key: Buffer.from(`busy/${number % 1000}`), value }).catch(() => (failures += 1));
  const load = latenciesUntil(client, 1000, () => isOver, put);
  try {
    await pause(500);
    await withClient(member.clientUrl, (operator) => operator.defragment(patient));
    await pause(2000);
  } finally {
    isOver = true;
  }
  report("defragmentation, longest put: ms", (await load).at(-1) ?? 0);
  report("defragmentation, failed puts", failures);
}

async function measureStarts({ cluster, member, etcd, report }: Subject): Promise<void> {
  const timeStart = (one: ServerMember): Promise<number> => {
    const startedMs = performance.now();
    one.start();
    return untilAnswered(one.clientUrl, startedMs, async (client) => {
      const { kvs } = await client.range({ key: Buffer.from("last"), serializable: true });
      if (kvs.length === 0) throw new Error("the member has not caught up");
    });
  };
  await etcd.client.put({ key: Buffer.from("last") });
  await member.stop(patient.timeoutMs);
  report("restart: ms", await timeStart(member));
  await waitFor("a leader", () => etcd.client.range({ key: configKey }), patient);
  const learner = await cluster.join();
  await waitFor("a new learner", () => etcd.client.memberAdd([learner.peerUrl], true), patient);
  // If no entry follows its snapshot, a learner of etcd can wait for minutes.
  let isOver = false;
  const ticks = latenciesUntil(
    etcd.client,
    4,
    () => isOver,
    (client) => client.put({ key: configKey }).catch(() => undefined),
  );
  report("join: ms", await timeStart(learner).finally(() => (isOver = true)));
  await ticks;
}

async function measureLock({ etcd, member, report }: Subject, { shortLivedKeys }: Age): Promise<void> {
  await ageStore(etcd.client, { rewrites: 0, shortLivedKeys });
  // Another name warms each member up alike.
  for (let i = 0; i < 2000; i++) await etcd.withLock("locks/warm", () => undefined);
  const before = threadMicrosOf([member.process.pid]);
  let count = 0;
  for (const endMs = performance.now() + 5000; performance.now() < endMs; count++)
    await etcd.withLock(agedLock, () => undefined);
  report("withLock, CPU of the member: ms", (threadMicrosOf([member.process.pid]) - before) / 1000 / count);
}

async function withSubject(
  program: string,
  report: Subject["report"],
  use: (subject: Subject) => Promise<void>,
): Promise<void> {
  const scope = new Scope();
  try {
    const dir = newDataDir(scope);
    const cluster = await ServerCluster.start(scope, {
      program,
      members: 1,
      dir,
      flags: ["--log-level=error", quotaFlag],
    });
    const etcd = connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    scope.defer(() => etcd.close());
    await use({ scope, dir, cluster, member: cluster.members[0] as ServerMember, etcd, report });
  } finally {
    await scope.close();
  }
}

/** Prints each result at once, and returns all. */
export async function runAged({ rounds, servers, scale }: AgedOptions): Promise<readonly AgedResult[]> {
  const old: Age = { rewrites: 1_000_000 * scale, shortLivedKeys: 3_000_000 * scale };
  const subjects = [
    { subject: "new quorate", program: "quorate", age: { rewrites: agedKeyCount, shortLivedKeys: 0 } },
    ...servers.map((program) => ({ subject: `old ${program}`, program, age: old })),
  ];
  const results: AgedResult[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const { subject, program, age } of subjects) {
      const report = (what: string, value: number): void => {
        results.push({ subject, what, value });
        console.log(`${subject.padEnd(14)} ${what.padEnd(40)} ${Number.isNaN(value) ? "failed" : value.toFixed(2)}`);
      };
      await withSubject(program, report, async (one) => {
        await measureHistory(one, age);
        await measureDefragmentation(one);
        await measureStarts(one);
      });
      await withSubject(program, report, (one) => measureLock(one, age));
    }
  }
  return results;
}
