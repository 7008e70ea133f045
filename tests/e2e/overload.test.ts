/** One client takes too much, and the operator sees who it is. */
import { Client, grpcConnect } from "@quorate/client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ManyWatches } from "../bench/watch/many-watches.ts";
import { ctl, ownBinary, pause, realBinary, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { cheapHashes } from "./support/users.ts";

const scope = new Scope();
afterAll(() => scope.close());

describe.skipIf(realBinary("etcd-3.7") === undefined)(
  "a cluster with little memory and a member of etcd",
  { timeout: 120_000 },
  () => {
    let cluster: ServerCluster;
    const run = (...words: string[]) =>
      ctl([...words, "--command-timeout=30s"], {
        program: ownBinary("quoratectl"),
        endpoints: cluster.endpoints.slice(0, 1),
        timeoutMs: 100_000,
      });
    const clientOf = (name?: string): Client => {
      const user = name === undefined ? undefined : { name, password: "pw" };
      const client = new Client({
        endpoints: cluster.endpoints.slice(0, 1),
        followMembers: false,
        connect: grpcConnect,
        timeoutMs: 60_000,
        user,
      });
      scope.defer(() => client.close());
      return client;
    };
    const watchesAt = (at: number): ManyWatches => {
      const watches = new ManyWatches(cluster.endpoints[at], { connections: 1, streams: 1 });
      scope.defer(() => watches.close());
      return watches;
    };
    const logged = (at: number, line: RegExp) => cluster.members[at].process.waitForOutput(line);

    beforeAll(async () => {
      const flags = [cheapHashes, "--election-timeout=3000"];
      cluster = await ServerCluster.create(scope, { members: ["quorate", "quorate", "etcd-3.7"], flags });
      for (const member of cluster.members.slice(0, 2))
        member.flags.push(
          "--memory-limit=192MiB",
          "--warning-apply-duration=1ns",
          "--warning-unary-request-duration=1ns",
        );
      cluster.startAll();
      await cluster.ready();
    }, 120_000);

    test("a leak of watches leaves room for others, and the log, the metrics and top name it", async () => {
      const leak = watchesAt(0);
      const leaked = () => ({ key: Buffer.from(`leak/a/b/${"k".repeat(1400)}`) });
      await expect(leak.watch(8000, leaked)).rejects.toThrow("the server canceled a watch");
      for (const at of [0, 1]) await watchesAt(at).watch(50, () => ({ key: Buffer.from("quiet/key") }));
      await logged(0, /uses the most.*"account":"watches","remote":"127.0.0.1:\d+"/);
      const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text();
      expect(metrics).toMatch(/largest_holder_ratio\{account="watches",remote="127.0.0.1:\d+"\} 0.99/);
      const { code, stdout, stderr } = await run("top", "--duration=10ms", "-w", "json");
      const { members, clients, prefixes } = JSON.parse(stdout);
      expect([code, members]).toEqual([1, ["m1", "m2"]]);
      expect(stderr).toContain("The clients of m3 are missing: it runs etcd");
      expect(prefixes).toMatchObject([{ prefix: btoa("leak/a/b/") }, { prefix: btoa("quiet/key"), watches: 100 }]);
      expect(clients).toMatchObject([{ client: "127.0.0.1", watches: prefixes[0].watches + 100 }]);
      leak.close();
    });

    test("top needs root, and names users and keys as text, as the warnings about slow calls do", async () => {
      const { auth } = clientOf();
      const name = "app\x1b[2J";
      const key = Buffer.from("hot\x1b[2J");
      await auth.roleAdd("root");
      for (const user of ["root", name, "guest"]) await auth.userAdd(user, "pw");
      for (const user of ["root", name]) await auth.userGrantRole(user, "root");
      await auth.enable();
      expect(await run("top", "--user=guest:pw")).toMatchObject({
        code: 1,
        stdout: "",
        stderr: expect.stringContaining("permission denied"),
      });

      const app = clientOf(name);
      await app.put({ key, value: Buffer.from("secret") });
      await app.range({ key, rangeEnd: Buffer.from("i") });
      await logged(
        0,
        /request stats.*KV\/Range.*"response count":1,"response size":\d\d,"remote":"127.0.0.1:\d+","user":"app.*range_end/,
      );
      await logged(0, /took too long.*"Put","remote":"127.0.0.1:\d+","user":"app.*hot.*value_size:6/);
      await logged(1, /took too long.*"Put","user":"app.*hot.*value_size:6/);

      const post = async (path: string, body: object, headers = {}) =>
        (
          await fetch(`${cluster.endpoints[1]}/v3/${path}`, { method: "POST", headers, body: JSON.stringify(body) })
        ).json();
      const { token } = await post("auth/authenticate", { name: "root", password: "pw" });
      const sample = async () => {
        const top = run("top", "--user=root:pw", "--duration=1s");
        while ((await Promise.race([top, pause(100)])) === undefined)
          await Promise.all([app.range({ key }), post("kv/range", { key: btoa("json") }, { authorization: token })]);
        const { stdout } = await top;
        return stdout.includes("hot") && stdout.includes("json") ? stdout : undefined;
      };
      const text = await waitFor("a sample with both clients", sample, { timeoutMs: 60_000 });
      for (const row of ["user app\\x1b[2J", "user root", "hot\\x1b[2J"]) expect(text).toContain(row);
      expect(text).not.toContain("\x1b");
    });
  },
);
