/** Python's clients never create a watch again. QUORATE_PROGRAM=etcd-3.6 tests etcd instead. */
import { expect, test } from "vitest";
import { scopeOfTest } from "../../library/support.ts";
import { ctlOk, pause, runProgram, ServerCluster, waitFor } from "../../support/index.ts";

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";
/** The interpreter that finds Debian's libraries. */
const python = "/usr/bin/python3";
const haveClients = await runProgram(python, ["-c", "import etcd3, etcd3gw"]).then(
  ({ code }) => code === 0,
  () => false,
);

const scripts = {
  "python-etcd3": `
import sys, etcd3
for event in etcd3.client("127.0.0.1", int(sys.argv[1])).watch("k", start_revision=1)[0]:
    print(event.value.decode(), flush=True)`,
  etcd3gw: `
import sys, etcd3gw
for event in etcd3gw.Etcd3Client("127.0.0.1", int(sys.argv[1]), api_path="/v3/").watch("k", start_revision=1)[0]:
    print(event["kv"]["value"].decode(), flush=True)`,
};

test.skipIf(!haveClients)(
  "the watches of python-etcd3 and etcd3gw get the next write after two of three members were stopped for 25 s",
  async () => {
    const cluster = await ServerCluster.start(scopeOfTest(), { program });
    const [survivor, ...others] = cluster.members;
    const put = (value) => waitFor("a write", () => ctlOk(["put", "k", value], { endpoints: [survivor.clientUrl] }));
    const clients = Object.entries(scripts).map(([name, script]) =>
      scopeOfTest().spawn({ name, command: python, args: ["-c", script, new URL(survivor.clientUrl).port] }),
    );
    await put("before");
    for (const client of clients) await client.waitForOutput(/^before$/m);
    await Promise.all(others.map((member) => member.stop()));
    await pause(25_000);
    for (const member of others) member.start();
    await cluster.ready();
    await put("after");
    const lastLines = () => clients.map(({ output }) => output.trim().split("\n").at(-1));
    await expect.poll(lastLines, { timeout: 10_000 }).toEqual(["after", "after"]);
  },
  120_000,
);
