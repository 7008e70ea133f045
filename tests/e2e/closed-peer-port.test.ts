/** An added member whose peer port opens only when it is ready, as behind a Service or with a playbook. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import {
  freePort,
  ownBinary,
  runProgram,
  ServerCluster,
  type ServerMember,
  serverCommand,
  waitFor,
} from "../support/index.ts";
import { openNotifySocket } from "../support/notify-socket.ts";
import { hasPerl, isLinux } from "../support/system.ts";
import { accepted } from "./support/advice.ts";

const etcd = "etcd-3.6";
const long = { timeout: 150_000 };

/** Lets a member listen at another port. Its peer URL leads there only while the returned gate is open. */
async function behindGate(member: ServerMember) {
  const port = await freePort();
  member.flags = member.flags.filter((flag) => !flag.startsWith("--listen-peer-urls"));
  member.flags.push(`--listen-peer-urls=http://127.0.0.1:${port}`);
  const server = createServer((outer) => {
    const inner = connect(port, "127.0.0.1");
    for (const socket of [outer, inner])
      socket.on("error", () => undefined).on("close", () => [outer.destroy(), inner.destroy()]);
    outer.pipe(inner).pipe(outer);
  });
  onTestFinished(() => void server.close());
  return { open: () => once(server.listen(Number(new URL(member.peerUrl).port), "127.0.0.1"), "listening") };
}

const readyz = async ({ clientUrl }: ServerMember) =>
  (await fetch(`${clientUrl}/readyz`, { signal: AbortSignal.timeout(5000) })).status;

async function expectServing(member: ServerMember): Promise<void> {
  await waitFor(`/readyz of ${member.name}`, async () => (await readyz(member)) === 200, { timeoutMs: 40_000 });
  await member.ready();
  await accepted(member, `put k ${member.process.pid}`);
  expect(await accepted(member, "get k")).toBe(`k\n${member.process.pid}\n`);
}

async function roleOf({ peerUrl }: ServerMember, at: ServerMember): Promise<string> {
  const { members } = JSON.parse(await accepted(at, "member status -w json"));
  return members.find(({ peerUrls }) => peerUrls.includes(peerUrl)).role;
}

async function expectVote(member: ServerMember, at: ServerMember): Promise<void> {
  // A Service would close the port again if the member were not ready for a moment.
  const hasVote = async () => {
    expect(await readyz(member)).toBe(200);
    return (await roleOf(member, at)) === "voter";
  };
  for (const endMs = Date.now() + 40_000; !(await hasVote());) expect(Date.now()).toBeLessThan(endMs);
  await expectServing(member);
}

async function added(program: string, line = (url: string) => `member add m2 --peer-urls=${url}`) {
  const cluster = await ServerCluster.start(scopeOfTest(), { program, members: 1 });
  const second = await cluster.join();
  const gate = await behindGate(second);
  await accepted(cluster.members[0], line(second.peerUrl));
  return { cluster, first: cluster.members[0], second, gate };
}

test.skipIf(serverCommand(etcd) === undefined)(
  "in etcd, an added member is ready although nobody can call it",
  long,
  async () => {
    const { second } = await added(etcd);
    second.start();
    await expectServing(second);
  },
);

describe.runIf(isLinux && hasPerl)("an added member that nobody can call", long, () => {
  test.each([
    ["member add", undefined, "pending-voter"],
    ["member apply", (url) => `member apply --add m2=${url} --allow-lower-tolerance --yes --no-wait`, "learner"],
  ])(
    "after %s, a member with a closed peer port is ready, also after a restart, and votes when it opens",
    async (_, line, role) => {
      const { first, second, gate } = await added("quorate", line);
      const { path, systemd } = await openNotifySocket(scopeOfTest());
      second.env.NOTIFY_SOCKET = path;
      for (const isRestart of [false, true]) {
        if (isRestart) await second.stop();
        second.start();
        await expectServing(second);
        await systemd.waitForOutput(new RegExp(`READY=1.* from ${second.process.pid}\n`));
        expect(await roleOf(second, first)).toBe(role);
      }
      await gate.open();
      await expectVote(second, first);
    },
  );

  test("a member with a closed peer port stays ready after a change to `quorate start`, and votes when it opens", async () => {
    const { first, second, gate } = await added("quorate");
    second.start();
    await expectServing(second);
    await second.stop();
    const own = second.flags.filter((flag) => !flag.startsWith("--initial-cluster"));
    second.flags = ["start", `--peers=${first.peerUrl}`, "--insecure", ...own];
    second.start();
    await expectServing(second);
    expect(await roleOf(second, first)).toBe("pending-voter");
    await gate.open();
    await expectVote(second, first);
  });

  test("`quorate start` and `quorate join` add no member while its peer port is closed, and say so", async () => {
    const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate", members: 1 });
    const [first] = cluster.members;
    const second = await cluster.join();
    const gate = await behindGate(second);
    const own = second.flags.filter((flag) => !flag.startsWith("--initial-cluster"));
    const joined = await runProgram(ownBinary("quorate"), ["join", first.clientUrl, ...own], { timeoutMs: 100_000 });
    expect(joined).toMatchObject({ code: 1, stderr: expect.stringContaining(`cannot reach ${second.peerUrl}`) });
    second.flags = ["start", `--peers=${first.peerUrl}`, "--insecure", ...own];
    await second.start().waitForOutput(new RegExp(`cannot reach ${second.peerUrl}`));
    expect(await accepted(first, "member list")).not.toContain(second.peerUrl);
    await gate.open();
    await expectServing(second);
  });
});
