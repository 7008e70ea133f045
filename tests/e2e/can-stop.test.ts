/** `quoratectl member status --can-stop` and `--wait`, with real processes of Quorate and of etcd. */
import { Client } from "@quorate/client";
import { afterEach, describe, expect, test } from "vitest";
import { buildRelease, hasRelease, previousRelease } from "../releases/program.ts";
import {
  ctl,
  ctlOk,
  etcdVersions,
  ownBinary,
  pause,
  realBinary,
  Scope,
  ServerCluster,
  type ServerMember,
} from "../support/index.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const program = ownBinary("quoratectl");

async function gate(at: ServerMember, line: string): Promise<string> {
  const options = { program, endpoints: [at.clientUrl], timeoutMs: 90_000 };
  const { code, stdout, stderr } = await ctl(["member", "status", ...line.split(" ")], options);
  return `${code} ${code === 0 ? stdout.trimEnd() : stderr}`;
}

/** Writes until the returned function is called. That returns the number of acknowledged writes. */
function keepWriting(endpoints: readonly string[]): () => Promise<number> {
  const client = new Client({ endpoints });
  const state = { isOn: true, count: 0 };
  const writers = Array.from({ length: 8 }, async (_, at) => {
    for (; state.isOn; await pause(2))
      await client.put({ key: Buffer.from(`k${at}`), value: Buffer.from("v") }).then(
        () => state.count++,
        () => undefined,
      );
  });
  return async () => {
    state.isOn = false;
    await client.close();
    await Promise.all(writers);
    return state.count;
  };
}

const kinds = [["quorate"], ...etcdVersions.map((etcd) => [etcd]), ["quorate", "etcd-3.6"], ["etcd-3.6", "quorate"]];

describe("the gate for restarts", { timeout: 180_000 }, () => {
  for (const [first = "", rest = first] of kinds) {
    const isMissing = [first, rest].some((one) => one !== "quorate" && realBinary(one) === undefined);
    test.skipIf(isMissing)(`under load, ${first} with two of ${rest} counts only members that answer now`, async () => {
      const cluster = await ServerCluster.start(scope, { program: "quorate", members: [first, rest, rest] });
      const [m1, m2, m3] = cluster.members as [ServerMember, ServerMember, ServerMember];
      const endWrites = keepWriting([m1.clientUrl]);
      expect(await gate(m1, "--wait 1m")).toBe("0 All voters are healthy. Answered and caught up: m1, m2, m3.");
      expect(await gate(m2, "--can-stop m2")).toBe("0 m2 can stop now. Answered and caught up: m1, m3.");
      expect(await gate(m1, "--can-stop m2,m3")).toMatch(/^1 Error: m2, m3 cannot stop now\nOnly 1 of 3 voters/);

      m3.process.signal("SIGSTOP");
      expect(await gate(m1, "--can-stop m2")).toMatch(/^1 Error: m2 cannot stop now\n/);
      m3.process.signal("SIGCONT");
      expect(await gate(m1, "--can-stop m2 --wait 1m")).toMatch(/^0 /);

      await m3.stop();
      expect(await gate(m1, "--can-stop m2")).toMatch(/^1 Error: m2 cannot stop now\n[^]*m3 (is|has)/);
      expect(await gate(m1, "--can-stop m3 --wait 1m")).toMatch(/^0 /);
      const waiting = gate(m3, "--can-stop m2 --wait 1m");
      await pause(1000);
      m3.start();
      expect(await waiting).toMatch(/^0 /);
      await m2.stop();
      await ctlOk(["put", "after", "v", "--command-timeout=20s"], { program, endpoints: [m3.clientUrl] });
      expect(await endWrites()).toBeGreaterThan(100);

      await m3.kill();
      expect(await gate(m1, "--can-stop m3 --wait 1s")).toMatch(/^1 /);
    });
  }

  test("one endpoint is enough if the other members advertise URLs that this machine does not reach", async () => {
    const cluster = await ServerCluster.create(scope, { program: "quorate" });
    const [m1, , m3] = cluster.members as [ServerMember, ServerMember, ServerMember];
    for (const member of cluster.members) member.flags.push(`--advertise-client-urls=${m1.clientUrl}`);
    cluster.startAll();
    await cluster.ready();
    const endWrites = keepWriting([m1.clientUrl]);
    expect(await gate(m1, "--can-stop m1 --wait 1m")).toBe("0 m1 can stop now. Answered and caught up: m2, m3.");
    m3.process.signal("SIGSTOP");
    expect(await gate(m1, "--can-stop m2")).toMatch(/^1 /);
    m3.process.signal("SIGCONT");
    await endWrites();
  });

  test.for([
    ["quorate", "127.0.0.1"],
    ["quorate", "localhost"],
    ["etcd-3.7", "127.0.0.1"],
  ])("a voter of %s that refuses the operator at its endpoint on %s does not count", async ([kind, host], { skip }) => {
    if (kind !== "quorate" && realBinary(kind) === undefined) skip();
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: [kind, "quorate", "quorate"] });
    const [m1, m2] = cluster.members as [ServerMember, ServerMember];
    await m1.stop();
    m1.flags.push(`--listen-client-urls=${(await cluster.join()).clientUrl}`);
    m1.start();
    expect(await gate(m2, "--wait 1m")).toMatch(/^0 /);
    const all = cluster.endpoints.slice(0, 3).map((url) => url.replace("127.0.0.1", host));
    const ask = (name: string) => ctl(["member", "status", "--can-stop", name], { program, endpoints: all });
    expect(await ask("m2")).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/m1 refuses this client at .*REFUSED/),
    });
    expect(await ask("m1")).toMatchObject({ code: 0, stdout: "m1 can stop now. Answered and caught up: m2, m3.\n" });
  });

  test.skipIf(!hasRelease(previousRelease))("the gate leads through an upgrade from the previous release", async () => {
    const cluster = await ServerCluster.start(scope, { program: await buildRelease(scope, previousRelease) });
    const endWrites = keepWriting(cluster.endpoints);
    for (const [at, member] of cluster.members.entries()) {
      const next = cluster.members[(at + 1) % 3] as ServerMember;
      expect(await gate(member, `--can-stop ${member.name} --wait 1m`)).toMatch(/^0 /);
      await member.stop();
      expect(await gate(next, `--can-stop ${next.name}`)).toMatch(/^1 /);
      member.program = "quorate";
      member.start();
    }
    expect(await gate(cluster.members[2] as ServerMember, "--wait 1m")).toMatch(/^0 /);
    expect(await endWrites()).toBeGreaterThan(100);
  });

  test("while an operation runs, a member can stop only if each coming step has a quorum without it", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate" });
    const [m1] = cluster.members as [ServerMember];
    const { peerUrl } = await cluster.join();
    const change = (line: string) => ctlOk(["member", ...line.split(" ")], { program, endpoints: [m1.clientUrl] });
    const apply = `apply --add m4=${peerUrl} --remove m3 --yes --no-wait`;
    expect(await gate(m1, "--wait 1m")).toMatch(/^0 /);
    await change(apply);
    expect(await gate(m1, "--can-stop m2 --wait 20s")).toMatch(/^0 /);
    expect(await gate(m1, "--wait 1s")).toMatch(/^1 [^]*Operation \S+ is running/);
    await change("cancel");
    await change(`${apply} --remove m2 --allow-lower-tolerance`);
    expect(await gate(m1, "--can-stop m1")).toMatch(/^1 [^]*After a coming step, only 1 of 2 new voters/);
  });

  for (const server of ["quorate", "etcd-3.4", "etcd-3.7"]) {
    const isMissing = server !== "quorate" && realBinary(server) === undefined;
    test.skipIf(isMissing)(`with ${server}, a user passes, and a wrong password does not wait`, async () => {
      const cluster = await ServerCluster.start(scope, { program: server });
      const [m1] = cluster.members as [ServerMember];
      for (const line of ["user add root:secret", "user grant-role root root", "user add u:p", "auth enable"])
        await ctlOk(line.split(" "), { program, endpoints: [m1.clientUrl] });
      // etcd 3.7 tells its status only to root.
      const user = server === "etcd-3.7" ? "root:secret" : "u:p";
      expect(await gate(m1, `--can-stop m2 --wait 1m --user ${user}`)).toMatch(/^0 /);
      if (server !== "etcd-3.4")
        expect(await gate(m1, "--can-stop m2 --wait 1h --user u:wrong")).toMatch(/^1 .*authentication failed/);
    });
  }
});
