import { afterAll, expect, test } from "vitest";
import { realBinary, Scope, waitFor } from "../support/index.ts";
import { KeyCluster, secured } from "./support/key-cluster.ts";

const scope = new Scope();
afterAll(() => scope.close());

test.skipIf(realBinary("etcd-3.6") === undefined || realBinary("curl") === undefined)(
  "etcd serves next to a member with the cluster key, with the flags that issue --member prints",
  { timeout: 180_000 },
  async () => {
    const cluster = await KeyCluster.found(scope, ["quorate"]);
    const etcd = await cluster.servers.join("m2", "etcd-3.6");
    const issue = "quorateutl cluster-key issue cluster.pem";
    const printed = await cluster.run(`${issue} --member m2 --hosts m2.example,127.0.0.1 --out "$PWD/m2"`);
    await cluster.run(`${issue} --out client
      quoratectl --credentials client member add m2 --peer-urls ${secured(etcd.peerUrl)}`);
    etcd.flags = [...etcd.flags.map(secured), ...(printed.match(/--\S+/g) ?? [])];
    await etcd.start().waitForOutput(/serving client traffic/, 90_000);
    const curl =
      "curl -sS --fail-with-body --noproxy '*' --cacert client/ca.pem --cert client/cert.pem --key client/key.pem";
    const put = `${curl} ${secured(etcd.clientUrl)}/v3/kv/put -d '{"key":"aw==","value":"dg=="}'`;
    await waitFor("etcd to get its vote", () => cluster.run(put), { timeoutMs: 90_000, intervalMs: 500 });
    expect(await cluster.run("quoratectl --credentials client get k")).toBe("k\nv\n");
  },
);
