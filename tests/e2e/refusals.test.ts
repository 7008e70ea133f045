/** Takes the commands out of the explanations of refusals, runs them in a shell, and repeats the refused command. */
import { renameSync } from "node:fs";
import { AlarmAction, AlarmType, Client } from "@quorate/client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  ctl,
  type Outcome,
  ownBinary,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  startFront,
  waitFor,
} from "../support/index.ts";
import { startCtl } from "./support/tool-pair.ts";

const scope = new Scope();
afterAll(() => scope.close());

const flags = ["--heartbeat-interval=50", "--election-timeout=500", `--quota-backend-bytes=${4 * 1024 * 1024}`];
const hasEtcdctl = realBinary("etcdctl-3.6") !== undefined;

function shell(line: string, env: Record<string, string> = {}): Promise<Outcome> {
  const program = `quoratectl() { "${process.execPath}" "${ownBinary("quoratectl")}" "$@"; }; ${line}`;
  return runProgram("bash", ["-c", program], { env });
}

const at = (endpoint: string, words: string): Promise<Outcome> => shell(`quoratectl --endpoints ${endpoint} ${words}`);

async function passes(running: Promise<Outcome>): Promise<string> {
  const { code, stdout, stderr } = await running;
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  return stdout;
}

/** Returns the errors of a command that must fail with etcd's `text`. */
async function refusal(running: Promise<Outcome>, text: string): Promise<string> {
  const { code, stderr } = await running;
  expect(stderr).toContain(text);
  expect(code).not.toBe(0);
  return stderr;
}

const commandsIn = (text: string): string[] =>
  [...text.matchAll(/`([^`]*quoratectl [^`]*)`/g)].map(([, line = ""]) => line);

/** Runs all advised commands. Returns the output of the last one. */
async function follow(explanation: string, env: Record<string, string> = {}): Promise<string> {
  let output: string | undefined;
  for (const line of commandsIn(explanation)) output = await passes(shell(line, env));
  if (output === undefined) throw new Error(`no command in: ${explanation}`);
  return output;
}

async function withClient<T>(endpoint: string, use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client({ endpoints: [endpoint], followMembers: false });
  try {
    return await use(client);
  } finally {
    await client.close();
  }
}

const put = async (client: Client, key: string, value: string): Promise<number> =>
  (await client.put({ key: Buffer.from(key), value: Buffer.from(value) })).header?.revision ?? 0;

const idOf = async ({ clientUrl }: ServerMember): Promise<string> =>
  (await withClient(clientUrl, (client) => client.status())).header?.memberId.toString(16) ?? "";

describe.skipIf(process.platform === "win32")("refusals of three members", () => {
  let cluster: ServerCluster;
  let first: ServerMember;
  let others: ServerMember[];
  let proxy: string;
  const followers = async (): Promise<[ServerMember, ServerMember]> => {
    const leader = await cluster.leader();
    return cluster.members.filter((member) => member !== leader) as [ServerMember, ServerMember];
  };

  beforeAll(async () => {
    cluster = await ServerCluster.start(scope, { program: "quorate", flags });
    [first, ...others] = cluster.members as [ServerMember, ...ServerMember[]];
    proxy = (await startFront(scope, { program: "grpc-proxy", endpoints: [first.clientUrl] })).address;
  });

  test("the commands advised for compacted and future revisions work, at a follower and through the proxy", async () => {
    const [{ clientUrl }] = await followers();
    const [old, kept, newest] = await withClient(clientUrl, async (client) => [
      await put(client, "it's $k", "old"),
      await put(client, "it's $k", "kept"),
      await put(client, "it's $k", "new"),
    ]);
    const key = `"it's \\$k"`;
    await passes(at(proxy, `compaction ${kept}`));
    const compacted = "required revision has been compacted";
    for (const read of [
      at(clientUrl, `get ${key} --rev=${old}`),
      at(proxy, `get ${key} --rev=${old} --consistency=s`),
    ]) {
      const text = await refusal(read, compacted);
      expect(text).toContain(`Revision ${old} was compacted: this member has the revisions ${kept} to ${newest}.`);
      expect(await follow(text)).toBe("it's $k\nkept\n");
    }
    const [watch] = commandsIn(await refusal(at(proxy, `watch ${key} --rev=${old}`), compacted));
    // The failure of the program ends the watch at its first event.
    expect((await shell(`${watch} -- false`)).stdout).toContain("PUT\nit's $k\nkept\n");
    expect(await follow(await refusal(at(clientUrl, `endpoint hashkv --rev=${old}`), compacted))).toContain(clientUrl);
    expect(await follow(await refusal(at(clientUrl, `get ${key} --rev=999`), "future revision"))).toContain("new");
    expect(await follow(await refusal(at(clientUrl, "compaction 999"), "future revision"))).toContain(`${newest}`);
    expect(await refusal(at(clientUrl, `compaction ${kept}`), compacted)).toContain("Nothing is left to compact");
  });

  test("the steps advised for the alarm CORRUPT keep the data of the accused member, and end the refusals", async () => {
    const [odd] = others as [ServerMember];
    await withClient(odd.clientUrl, async (client) => {
      const memberId = (await client.status()).header?.memberId;
      await client.alarm({ action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT, ...(memberId && { memberId }) });
    });
    const text = await refusal(at(first.clientUrl, "put k v"), "corrupt cluster");
    expect(text).toMatch(/the data of m2 .* move its data directory away and keep it/);
    await odd.stop();
    renameSync(odd.dataDir, `${odd.dataDir}.kept`);
    odd.flags.push(/start it with (--[a-z]+)/.exec(text)?.[1] ?? "");
    await odd.start().waitForOutput(/ready to serve client requests/, 60_000);
    await follow(text);
    await cluster.ready();
    expect(await passes(at(odd.clientUrl, "put k v"))).toBe("OK\n");
  }, 120_000);

  test("the commands advised for a full database make it accept writes again, also the second time", async () => {
    const [{ clientUrl }] = await followers();
    for (const endpoint of [clientUrl, proxy]) {
      const filling = withClient(endpoint, async (client) => {
        for (let i = 0; i < 2000; i++) await put(client, "full", "x".repeat(100_000));
      });
      await expect(filling).rejects.toMatchObject({ reason: "NO_SPACE", details: { quotaBytes: "4194304" } });
      const env = { ETCDCTL_ENDPOINTS: endpoint };
      await follow(await refusal(shell("quoratectl put after v", env), "database space exceeded"), env);
      expect(await passes(at(endpoint, "put after v"))).toBe("OK\n");
    }
  });

  test("the commands advised for move-leader at a follower, and to an unknown member, move the leadership", async () => {
    const [asked, target] = await followers();
    await follow(await refusal(at(asked.clientUrl, `move-leader ${target.name}`), "no leader endpoint given"));
    expect(await cluster.leader()).toBe(target);
    await follow(await refusal(at(target.clientUrl, "move-leader 1234"), "bad leader transferee"));
    expect(await cluster.leader()).not.toBe(target);
  });

  test("the command advised for a wrong target of a downgrade names the right one", async () => {
    await follow(await refusal(at(proxy, "downgrade validate 3.4"), "invalid downgrade target version"));
  });

  test("a paused member is named when it cannot take over, and when it is missing for the quorum", async () => {
    const leader = await cluster.leader();
    const [paused, other] = await followers();
    paused.process.signal("SIGSTOP");
    try {
      const text = await refusal(at(leader.clientUrl, `move-leader ${paused.name}`), "context deadline exceeded");
      expect(text).toMatch(new RegExp(`because ${paused.name} \\(\\w+\\) is unreachable`));
      await follow(text);
      leader.process.signal("SIGSTOP");
      const late = await refusal(at(other.clientUrl, "put k v"), "There is no quorum");
      for (const { name } of [paused, leader]) expect(late).toMatch(new RegExp(`${name} \\(\\w+\\) is unreachable`));
    } finally {
      for (const { process } of [paused, leader]) process.signal("SIGCONT");
    }
    await cluster.ready();
  });

  test("without a quorum, each kind of request names the missing members, and passes when one of them is started", async () => {
    const names = [...others.map(({ name }) => name), ...(await Promise.all(others.map(idOf)))];
    const lease = (await withClient(first.clientUrl, (client) => client.leaseGrant(600))).id.toString(16);
    const holder = startCtl(scope, "quoratectl", ["lock", "--ttl=3", "held"], [first.clientUrl]);
    await holder.wrote(/held\//);
    await Promise.all(others.map((member) => member.kill()));
    const requests = [
      [first.clientUrl, "put k v"],
      [proxy, "put k v"],
      [first.clientUrl, "get k"],
      [first.clientUrl, "watch k"],
      [first.clientUrl, `lease timetolive ${lease}`],
      [proxy, `lease keep-alive --once ${lease}`],
      [first.clientUrl, "lock l"],
      [first.clientUrl, "member add m9 --learner --peer-urls=http://127.0.0.1:9"],
      [first.clientUrl, "member list"],
      [first.clientUrl, "endpoint health -w json"],
    ] as const;
    // An explanation arrives 250 ms before the deadline. Ten programs that start at once delay each other by more.
    const texts: string[] = [];
    for (let from = 0; from < requests.length; from += 3) {
      const some = requests
        .slice(from, from + 3)
        .map(([endpoint, words]) => at(endpoint, `--command-timeout=3s ${words}`));
      texts.push(...(await Promise.all(some.map((command) => refusal(command, "Error: ")))));
    }
    await holder.closed();
    for (const text of [...texts, holder.stderr]) for (const name of names) expect(text).toContain(name);
    const [text = ""] = texts;
    expect(text).toMatch(/^Error: context deadline exceeded\nThere is no quorum: m1 .* 1 of 3 voters, and needs 2\./);

    const late = withClient(first.clientUrl, (client) => client.range({ key: Buffer.from("k") }, { timeoutMs: 2000 }));
    await expect(late).rejects.toMatchObject({ reason: "NO_QUORUM", details: { reached: "1", quorum: "2" } });
    const lines = first.process.output
      .split("\n")
      .filter((line) => line.includes("requests fail, because members are missing"));
    // One line a minute for each set of missing members, although many more requests have failed.
    expect(lines.length).toBeLessThanOrEqual(4);
    expect(lines.filter((line) => names.every((name) => line.includes(name)))).not.toEqual([]);

    if (hasEtcdctl) {
      const theirs = [first.clientUrl, proxy].map((endpoint) =>
        ctl(["--command-timeout=1s", "put", "k", "v"], { program: "etcdctl-3.6", endpoints: [endpoint] }),
      );
      for (const { stderr } of await Promise.all(theirs)) expect(stderr).toMatch(/^Error: context deadline exceeded$/m);
    }

    const name = /Start 1 of (\w+) /.exec(text)?.[1];
    const advised = others.find((member) => member.name === name) as ServerMember;
    advised.start();
    await Promise.all([advised.ready(), first.ready()]);
    expect(await follow(text)).toContain(advised.name);
    expect(await passes(at(first.clientUrl, "put k v"))).toBe("OK\n");
  });

  test("a member that starts without a quorum advises a command for lost members, and accepts writes after it", async () => {
    await Promise.all(others.map((member) => member.kill()));
    // After a restart without a quorum, the member accepts no ordinary connections.
    await first.kill();
    first.start();
    const text = await waitFor("an explanation of the member that is not ready", async () => {
      const { stderr } = await at(first.clientUrl, "--command-timeout=2s put k v");
      return stderr.includes("There is no quorum") ? stderr : undefined;
    });
    const words = /lost for good: run `quorate (.*?)`/.exec(text)?.[1] ?? "";
    await passes(runProgram(ownBinary("quorate"), [...words.split(" "), "--yes"]));
    expect(await passes(at(first.clientUrl, "put k v"))).toBe("OK\n");
  });
});

test.skipIf(process.platform === "win32")(
  "a timeout names a restored copy as fenced, and passes when the advised one starts",
  async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", flags });
    const [first, copy, down] = cluster.members as [ServerMember, ServerMember, ServerMember];
    await Promise.all([copy.kill(), down.kill()]);
    copy.flags.push("--restored");
    copy.start();
    const text = await waitFor("an explanation with the fenced member", async () => {
      const { stderr } = await at(first.clientUrl, "--command-timeout=2s put k v");
      return /m2 \(\w+\) is fenced/.test(stderr) ? stderr : undefined;
    });
    expect(text).toMatch(/Start m3 \(\w+\), or/);
    down.start();
    await Promise.all([first.ready(), down.ready()]);
    expect(await passes(at(first.clientUrl, "put k v"))).toBe("OK\n");
  },
);

describe.skipIf(process.platform === "win32" || !hasEtcdctl)("refusals of a learner", () => {
  test("etcdctl turns from a learner to a voter, and the command that quoratectl advises promotes the learner", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags });
    const [voter = ""] = cluster.endpoints;
    const learner = await cluster.join();
    await passes(at(voter, `member add ${learner.name} --learner --peer-urls=${learner.peerUrl}`));
    await learner.start().waitForOutput(/ready to serve client requests/);
    // Each command starts at a random endpoint.
    for (let i = 0; i < 8; i++) {
      const { code, stderr } = await ctl(["put", "k", "v"], { program: "etcdctl-3.6", endpoints: cluster.endpoints });
      expect(code, stderr).toBe(0);
    }
    const text = await refusal(at(learner.clientUrl, "put k v"), "rpc not supported for learner");
    const toLearner = await refusal(at(voter, `move-leader ${learner.name}`), "bad leader transferee");
    const [promote = ""] = commandsIn(text);
    expect(commandsIn(toLearner)).toEqual([promote]);
    await waitFor("the promotion", async () => ((await shell(promote)).code === 0 ? true : undefined));
    await learner.ready();
    expect(await passes(at(learner.clientUrl, "put k v"))).toBe("OK\n");
  });

  test("the advice for a full database also defragments a learner, for a user with a password", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags });
    const [voter = ""] = cluster.endpoints;
    const learner = await cluster.join();
    await passes(at(voter, `member add ${learner.name} --learner --peer-urls=${learner.peerUrl}`));
    await learner.start().waitForOutput(/ready to serve client requests/);
    await withClient(voter, async (client) => {
      for (let i = 0; i < 12; i++) await put(client, "k", "v".repeat(500_000)).catch(() => undefined);
    });
    for (const words of ["user add root:pw", "user grant-role root root", "auth enable"]) await at(voter, words);
    const env = { ETCDCTL_USER: "root:pw" };
    const asRoot = (endpoint: string, words: string) => shell(`quoratectl --endpoints ${endpoint} ${words}`, env);
    await follow(await refusal(asRoot(voter, "put k v"), "database space exceeded"), env);
    const [{ Status }] = JSON.parse(await passes(asRoot(learner.clientUrl, "endpoint status -w json")));
    expect([Status.isLearner, Status.dbSize < 2 ** 21]).toEqual([true, true]);
    expect(await passes(asRoot(voter, "endpoint hashkv --cluster"))).toContain(learner.clientUrl);
    expect(await passes(asRoot(voter, "put k v"))).toBe("OK\n");
  });
});
