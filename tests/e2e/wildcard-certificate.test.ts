import { Certificates } from "@quorate/platform/testing";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, realBinary } from "../support/index.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const etcd = realBinary("etcd-3.6");

test.runIf(canHaveOwnNetwork && etcd)("Quorate and etcd form a cluster with a certificate for *.etcd", async () => {
  const scope = scopeOfTest();
  const files = new Certificates();
  scope.defer(() => files.remove());
  files.createCa("ca");
  files.certificate("all", { names: "DNS:*.etcd" });
  const [ca, cert, key] = ["ca.pem", "all.pem", "all.key"].map((file) => files.path(file));
  const network = new OwnNetwork(scope);
  const machines = [await network.add("m1.etcd"), await network.add("m2.etcd")];
  const members = machines.map(({ name }, at) =>
    machines[at].spawn(
      [ownBinary("quorate"), etcd][at],
      `--name=${name}`,
      "--listen-client-urls=https://0.0.0.0:2379",
      "--listen-peer-urls=https://0.0.0.0:2380",
      `--advertise-client-urls=https://${name}:2379`,
      `--initial-advertise-peer-urls=https://${name}:2380`,
      "--initial-cluster=m1.etcd=https://m1.etcd:2380,m2.etcd=https://m2.etcd:2380",
      "--peer-cert-allowed-hostname=any.etcd",
      ...[`trusted-ca-file=${ca}`, `cert-file=${cert}`, `key-file=${key}`].flatMap((one) => [
        `--${one}`,
        `--peer-${one}`,
      ]),
    ),
  );
  for (const member of members) await member.waitForOutput(/ready to serve client requests/, 60_000);
  const flags = ["--endpoints=https://m1.etcd:2379", `--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`];
  const health = await machines[0].run(ownBinary("quoratectl"), ...flags, "endpoint", "health", "--cluster");
  expect(health).toMatchObject({ code: 0 });
});
