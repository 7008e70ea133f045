/** Debian's Patroni and etcd3gw, unchanged, at the JSON gateway. QUORATE_PROGRAM=etcd-3.6 tests etcd instead. */
import { chmodSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { canTrace, delaySyncs } from "../../doctor/slow-fsyncs.ts";
import { KeyCluster } from "../../e2e/support/key-cluster.ts";
import { addUsers, cheapHashes, clientAs, root } from "../../e2e/support/users.ts";
import {
  freePorts,
  type Program,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";
const patroni = realBinary("patroni");
/** The interpreter that finds Debian's libraries. */
const python = "/usr/bin/python3";
const hasEtcd3gw = await runProgram(python, ["-c", "import etcd3gw"]).then(
  ({ code }) => code === 0,
  () => false,
);

const script = `
import sys, etcd3gw
c = etcd3gw.Etcd3Client(host="127.0.0.1", port=int(sys.argv[1]), api_path="/v3/")
print(len(c.members()), "version" in c.status())
print(c.create("a/1", "x"), c.create("a/1", "y"), c.replace("a/1", "x", "z"), c.get("a/1"))
lease = c.lease(ttl=60)
c.put("a/2", "leased", lease=lease)
print(lease.id > 2**53, lease.refresh(), lease.keys(), [value for value, _ in c.get_prefix("a/")])
events, cancel = c.watch_prefix("a/", start_revision=4)
lease.revoke()
print([(event.get("type"), event["kv"]["key"]) for event in [next(events)]], next(events).get("type"))
cancel()
with c.lock("l", ttl=10) as lock:
    print(lock.is_acquired(), c.lock("l").acquire())
print(c.delete_prefix("a/"), c.get("a/1"))
`;

test.skipIf(!hasEtcd3gw)("etcd3gw reads, writes, watches, and uses leases and locks", async () => {
  const { endpoints } = await ServerCluster.start(scope, { program, members: 1 });
  const { stdout, stderr } = await runProgram(python, ["-c", script, new URL(endpoints[0] as string).port]);
  expect(stdout.split("\n"), stderr).toEqual([
    "1 True",
    "True False True [b'z']",
    "True 60 [b'a/2'] [b'z', b'leased']",
    "[(None, b'a/2')] DELETE",
    "True False",
    "True []",
    "",
  ]);
});

interface Node {
  readonly process: Program;
  /** The role of a running PostgreSQL. */
  role(): Promise<string | undefined>;
  sql(text: string): Promise<string>;
  /** Starts another Patroni for the same PostgreSQL. */
  again(): Node;
}

// Without `use_proxies`, this version would list the members before it has a token.
const withPassword = { use_proxies: true, username: root.name, password: root.password };

async function startNode(name: string, endpoints: readonly string[], access: object = withPassword): Promise<Node> {
  const dir = scope.dir(name);
  const [apiPort, port] = await freePorts(2);
  const bin = `/usr/lib/postgresql/${readdirSync("/usr/lib/postgresql").sort().at(-1)}/bin`;
  const api = `127.0.0.1:${apiPort}`;
  const address = `127.0.0.1:${port}`;
  const settings = {
    scope: "db",
    name,
    restapi: { listen: api, connect_address: api },
    etcd3: { hosts: endpoints.map((url) => new URL(url).host), ...access },
    bootstrap: { dcs: { ttl: 20, loop_wait: 1, retry_timeout: 6 }, initdb: ["no-sync", { auth: "trust" }] },
    postgresql: {
      listen: address,
      connect_address: address,
      bin_dir: bin,
      data_dir: join(dir, "data"),
      pgpass: join(dir, "pgpass"),
      authentication: { superuser: { username: "postgres" }, replication: { username: "replicator" } },
      parameters: { unix_socket_directories: dir, fsync: "off" },
      basebackup: { checkpoint: "fast" },
    },
    watchdog: { mode: "off" },
  };
  writeFileSync(join(dir, "patroni.yml"), JSON.stringify(settings));
  // PostgreSQL does not run as root.
  const [command, ...args] = [
    ...(process.getuid?.() === 0 ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] : []),
    patroni as string,
    "patroni.yml",
  ];
  chmodSync(dir, 0o777);
  const spawn = (): Program => {
    const started = scope.spawn({ name, command, args, cwd: dir, env: { HOME: dir } });
    // Only Patroni stops its PostgreSQL.
    scope.defer(async () => {
      await started.stop(30_000);
    });
    return started;
  };
  const node: Node = {
    process: spawn(),
    again: () => ({ ...node, process: spawn() }),
    role: async () => {
      const { state, role } = (await (await fetch(`http://${api}/patroni`)).json()) as Record<string, string>;
      return state === "running" ? role?.replace("master", "primary") : undefined;
    },
    sql: async (text) =>
      (
        await runProgram(join(bin, "psql"), [
          "-XAt",
          "-h",
          "127.0.0.1",
          "-p",
          String(port),
          "-U",
          "postgres",
          "-c",
          text,
        ])
      ).stdout.trim(),
  };
  return node;
}

const becomes = (node: Node, role: string): Promise<unknown> =>
  waitFor(`${node.process.name} to be ${role}`, async () => (await node.role()) === role, {
    timeoutMs: 60_000,
    intervalMs: 200,
  }).catch((error: unknown) => {
    throw new Error(`${String(error)}\n${node.process.tail()}`);
  });

test.skipIf(patroni === undefined)(
  "Patroni keeps its primary when a member fails, and promotes its replica when the primary fails",
  async () => {
    const cluster = await ServerCluster.start(scope, { program, flags: [cheapHashes] });
    await addUsers(clientAs(scope, cluster.endpoints));
    const first = await startNode("pg1", cluster.endpoints);
    await becomes(first, "primary");
    const second = await startNode("pg2", cluster.endpoints);
    await becomes(second, "replica");

    const status = await clientAs(scope, cluster.endpoints, root).clusterStatus();
    const leader = status.members.find(({ id }) => id === status.leader)?.name;
    const failed = cluster.members.find(({ name }) => name === leader);
    await failed?.kill();
    const loops = (): number => first.process.output.split("the leader with the lock").length;
    const before = loops();
    await waitFor("Patroni to renew its lock", () => loops() > before + 3, { timeoutMs: 30_000 });
    expect(await first.sql("create table t as select 42 as answer")).toBe("SELECT 1");
    await waitFor("the replication", async () => (await second.sql("select answer from t")) === "42");

    // Patroni does not start unless the member that it picks runs.
    failed?.start();
    await failed?.ready();

    // A killed Patroni releases nothing, so its lease must end. A paused one would be no fair test: when version 3.0
    // continues, it may overwrite the key of the new leader without a comparison.
    first.process.signal("SIGKILL");
    let restarted = first;
    await becomes(second, "primary").finally(() => {
      restarted = first.again();
    });
    expect(await second.sql("update t set answer = 43")).toBe("UPDATE 1");
    await becomes(restarted, "replica");
  },
  180_000,
);

test.skipIf(patroni === undefined)(
  "Patroni leads with the credentials of a cluster key and no password, until its user is revoked",
  async () => {
    const cluster = await KeyCluster.found(scope, ["quorate"]);
    const folder = scope.dir("credentials");
    await cluster.run(`
      quorateutl cluster-key issue cluster.pem --user db --out ${folder}; chmod -R a+rX ${folder}
      export ETCDCTL_CLUSTER_KEY=cluster.pem
      quoratectl user add root --no-password; quoratectl user add db --no-password; quoratectl role add db
      quoratectl role grant-permission db readwrite /service/db/ --prefix; quoratectl user grant-role db db
      quoratectl auth enable`);
    const [cacert, cert, key] = ["ca", "cert", "key"].map((name) => join(folder, `${name}.pem`));
    const node = await startNode("pg1", cluster.servers.endpoints, { protocol: "https", cacert, cert, key });
    await becomes(node, "primary");
    await node.process.waitForOutput(/the leader with the lock/, 60_000);
    const history = await cluster.run("quoratectl --cluster-key cluster.pem history /service/db/leader -w json");
    expect(JSON.parse(history).versions[0]).toMatchObject({ user: "db", certificate: "db" });

    await cluster.run("quorateutl cluster-key revoke cluster.pem --user db");
    await cluster.distribute();
    await becomes(node, "replica");
  },
  180_000,
);

/** Each leaves the client port open. Patroni is paused meanwhile, so that it does not notice a restart. */
const outages: Record<string, (member: ServerMember) => Promise<void>> = {
  "has a hung disk": async (member) => {
    const strace = await delaySyncs(member, 600_000);
    scope.defer(() => strace.kill());
  },
  "waits for a cluster": async (member) => {
    await member.kill();
    const urls = member.flags.filter((flag) => flag.includes("-urls="));
    member.flags = ["start", "--insecure", `--peers=${member.peerUrl}`, `--data-dir=${scope.dir("empty")}`, ...urls];
    member.start();
    await waitFor("the client port", async () => (await fetch(`${member.clientUrl}/livez`)).ok);
  },
};

test.skipIf(patroni === undefined || !canTrace).each(Object.keys(outages))(
  "Patroni keeps its primary while its member, one of three, %s",
  async (outage) => {
    const cluster = await ServerCluster.start(scope, { program: "quorate" });
    const node = await startNode("pg1", cluster.endpoints, {});
    await node.process.waitForOutput(/the leader with the lock/, 60_000);
    const selected = [...node.process.output.matchAll(/Selected new etcd server (\S+)/g)].at(-1)?.[1];
    const member = cluster.members.find(({ clientUrl }) => clientUrl === selected) ?? expect.fail(node.process.tail());
    const others = cluster.endpoints.filter((url) => url !== selected);
    node.process.signal("SIGSTOP");
    try {
      await outages[outage](member);
      await clientAs(scope, others).put({ key: Buffer.from("k") });
      await waitFor("the refusal", async () => (await fetch(`${selected}/version`)).status === 503);
    } finally {
      node.process.signal("SIGCONT");
    }
    const loops = (): number => node.process.output.split("the leader with the lock").length;
    const before = loops();
    await waitFor("Patroni to renew its lock", () => loops() > before + 8, { timeoutMs: 60_000 });
    expect(node.process.output).not.toMatch(/demot/i);
  },
  180_000,
);
