/** A control plane on one node that has real etcd, another prefix, and encryption. */
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Scope, waitFor } from "../../../support/index.ts";
import { ControlPlane } from "./control-plane.ts";
import { createHosts, eventuallyAt, shellAt } from "./hosts.ts";
import type { Component } from "./static-pods.ts";

const pki = "/etc/kubernetes/pki";
const credentials = `export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_COMMAND_TIMEOUT=1m ETCDCTL_CACERT=${pki}/etcd/ca.crt \\
  ETCDCTL_CERT=${pki}/apiserver-etcd-client.crt ETCDCTL_KEY=${pki}/apiserver-etcd-client.key\n`;

/** @param resource what the API server encrypts, at first with the key `a`. */
export async function startEncryptingPlane(scope: Scope, resource: string, flags: Record<string, string> = {}) {
  const [node] = await createHosts(scope, ["m1"]);
  /** The first key encrypts. The API server reads them when it starts. */
  const writeKeys = (...names: string[]): void => {
    const keys = names.map((name) => ({ name, secret: createHash("sha256").update(name).digest("base64") }));
    const resources = [{ resources: [resource], providers: [{ aescbc: { keys } }] }];
    const encryption = { apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources };
    writeFileSync(join(node.kubernetesDir, "pki/encryption.json"), JSON.stringify(encryption));
  };
  mkdirSync(join(node.kubernetesDir, "pki"));
  writeKeys("a");
  const allFlags = { "etcd-prefix": "/k8s/prod", "encryption-provider-config": `${pki}/encryption.json`, ...flags };
  const extraArgs = Object.entries(allFlags).map(([name, value]) => ({ name, value }));
  const pods = (await ControlPlane.init(scope, node, { apiServer: { extraArgs } })).podsOf(node);
  const run = (commands: string) => shellAt(node, credentials + commands);
  return {
    run,
    writeKeys,
    eventually: (commands: string) => eventuallyAt(node, credentials + commands),
    spawn: (command: string) => node.spawn("sh", "-c", `${credentials}exec ${command}`),
    /** Returns the exit code with all output. */
    attempt: async (commands: string) => {
      const { code, stdout, stderr } = await node.run("sh", "-c", credentials + commands);
      return `${stdout}${stderr}exit ${code}`;
    },
    restart: async (component: Component, meanwhile = async (): Promise<unknown> => undefined) => {
      await run(`cd /etc/kubernetes; mv manifests/${component}.yaml .`);
      await pods.container(component)?.program.kill();
      await waitFor(`${component} to stop`, () => !pods.container(component), { timeoutMs: 60_000 });
      await meanwhile();
      await run(`cd /etc/kubernetes; mv ${component}.yaml manifests`);
      await eventuallyAt(node, "kubectl get --raw /readyz");
    },
  };
}
