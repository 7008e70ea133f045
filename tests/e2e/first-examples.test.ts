/** Follows docs/coordination.md, docs/other-clients.md, the disk check and the metrics port, with issued credentials. */
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freePort, ownBinary, realBinary, repositoryRoot, runProgram, Scope } from "../support/index.ts";
import { blocksOf, canPlayMachines, Machines, read } from "./support/machines.ts";

const scope = new Scope();
afterAll(() => scope.close());

const go = realBinary("go");
const exampleOf = (heading: string): string => blocksOf("coordination.md", heading)[0];
const fenced = (page: string, kind: string): string =>
  new RegExp(`^\`\`\`${kind}\n(.*?)^\`\`\`$`, "ms").exec(read(page))[1];

describe.runIf(canPlayMachines)("the first examples of the manual", { timeout: 120_000 }, () => {
  let rpc: Machines;

  beforeAll(async () => {
    rpc = await Machines.found(scope);
    await rpc.healthy();
    await rpc.run(blocksOf("security.md", "Credentials for clients")[0]);
  }, 180_000);

  test("the watch of the guide prints the put of another terminal", async () => {
    const [endpoints, credentials] = (await rpc.run("echo $ETCDCTL_ENDPOINTS; realpath alice")).split("\n");
    const [, ...args] = exampleOf("Watch for changes").trim().split(" ");
    const env = { ETCDCTL_ENDPOINTS: endpoints, ETCDCTL_CREDENTIALS: credentials };
    const watch = scope.spawn({ name: "watch", command: ownBinary("quoratectl"), args, env });
    const [, put] = /`(quoratectl put .*?)`/.exec(read("coordination.md"));
    // The watch does not say when it has begun, so the put is repeated.
    const printed = () => rpc.run(put).then(() => watch.output);
    await expect.poll(printed, { timeout: 60_000 }).toContain(fenced("coordination.md", "text"));
    await watch.stop();
  });

  test("a program of the client for Node needs only the variables of the shell, and a flag wins over them", async () => {
    const program = `import { connect } from "${repositoryRoot}/packages/client/dist/index.mjs";
      const etcd = connect(); await etcd.keyspace("").put("node", "works"); await etcd.close();`;
    await rpc.run(`node --input-type=module -e '${program}'`);
    const get = "quoratectl --endpoints 10.0.0.2:2379 get node --print-value-only";
    expect(await rpc.run(`ETCDCTL_ENDPOINTS=127.0.0.1:1 ${get}`)).toBe("works\n");
  });

  test("the lease of the guide is renewed, and holds its key", async () => {
    const printed = await rpc.run(`${exampleOf("Let a key expire")}quoratectl lease timetolive --keys $lease`);
    expect(printed).toMatch(/^OK\nlease \w+ keepalived with TTL\(60\)\n.*attached keys\(\[workers\/a\]\)\n$/);
  });

  test("the transaction of the guide creates its key once, and then reads it", async () => {
    expect(await rpc.run(exampleOf("Write under a condition"))).toBe("SUCCESS\n\nOK\n");
    expect(await rpc.run(exampleOf("Write under a condition"))).toBe("FAILURE\n\njobs/owner\na\n");
  });

  test("the lock of the guide runs its program, and is released afterwards", async () => {
    expect(await rpc.run(exampleOf("Run a program under a lock"))).toBe("only one at a time\n");
    expect(await rpc.run("quoratectl get --prefix locks/")).toBe("");
  });

  test("the next holder of a lock has a higher fencing token, and the old holder cannot write", async () => {
    const [, condition] = /the condition is `(.*?)`/.exec(read("coordination.md"));
    const write = (key: string): string =>
      `printf '${condition.replace("KEY", "%s")}\\n\\nput guarded x\\n\\n\\n' "${key}" | quoratectl txn | head -1`;
    const holder = join(scope.dir(), "holder.sh");
    writeFileSync(holder, `echo $ETCD_LOCK_REV; echo $ETCD_LOCK_KEY; ${write("$ETCD_LOCK_KEY")}; sleep 1`);
    const lock = `quoratectl lock locks/fenced -- sh ${holder}`;
    // Two of the three wait in the queue.
    const lines = (await rpc.run(`${lock} & ${lock} & ${lock}; wait`)).split("\n");
    const [a, b, c] = [0, 3, 6].map((at) => ({ token: Number(lines[at]), key: lines[at + 1], txn: lines[at + 2] }));
    expect([a.txn, b.txn, c.txn]).toEqual(["SUCCESS", "SUCCESS", "SUCCESS"]);
    expect(b.token).toBeGreaterThan(a.token);
    expect(c.token).toBeGreaterThan(b.token);
    expect(await rpc.run(write(a.key))).toBe("FAILURE\n");
  });

  test("the disk check of the guide makes 1,000 writes on a machine that has run no member, and leaves no file", async () => {
    const [check] = blocksOf("hardware.md", "Check the disk");
    expect(await rpc.run(`exec 2>&1; export LC_ALL=C; ${check}`, "m4")).toContain("1000+0 records out");
    expect(readdirSync(rpc.translate("/var/lib/quorate", "m4"))).toEqual([]);
  });

  test("the variable of the guide opens a metrics port that needs no certificate", async () => {
    const port = await freePort();
    const [open] = blocksOf("monitoring.md", "Open the metrics port");
    await rpc.run(`${open.replace(":2381", `:${port}`)}systemctl restart quorate`);
    await rpc.healthy();
    const response = await fetch(rpc.translate(`http://10.0.0.1:${port}/metrics`));
    expect(await response.text()).toMatch(/^quorate_cluster_has_quorum 1$/m);
  });

  test.skipIf(go === undefined)(
    "the Go program of the guide writes and reads a key",
    { timeout: 900_000 },
    async () => {
      const program = join(scope.dir("go"), "main");
      writeFileSync(`${program}.go`, rpc.translate(fenced("other-clients.md", "go")));
      // With the module and the flags of `npm run peers`, Go takes etcd's client from its cache.
      const args = ["build", "-trimpath", "-gcflags=all=-dwarf=false", "-o", program, `${program}.go`];
      const cwd = join(repositoryRoot, "tests/interop/peers/lock-client");
      const env = { ...process.env, CGO_ENABLED: "0", GOFLAGS: "-mod=readonly", GOWORK: "off" };
      const { code, stderr } = await runProgram(go, args, { cwd, env, timeoutMs: 800_000 });
      expect(code, stderr).toBe(0);
      expect(await rpc.run(program)).toBe("hello\n");
    },
  );
});
