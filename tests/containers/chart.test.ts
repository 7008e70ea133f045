/** Renders the chart with real Helm. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { metricsText, newMetrics } from "@quorate/backup";
import { describe, expect, onTestFinished, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { scopeOfTest } from "../library/support.ts";
import { realBinary, repositoryRoot, runProgram } from "../support/index.ts";
import { read as textOf } from "./commands.ts";

const helm = realBinary("helm");
const promtool = realBinary("promtool");
const read = (path: string) => parse(textOf(path));

async function render(...flags: string[]) {
  const args = ["template", "shop", "deploy/chart", "--namespace=123", ...flags];
  const { code, stdout, stderr } = await runProgram(helm as string, args, { cwd: repositoryRoot });
  if (code !== 0) throw new Error(stderr);
  const all = parseAllDocuments(stdout).map((document) => document.toJS());
  return { all, of: (kind: string) => all.find((one) => one.kind === kind) };
}

test("the chart has the version of the package", () => {
  const { version } = read("package.json");
  expect(read("deploy/chart/Chart.yaml")).toMatchObject({ version, appVersion: version });
});

test("the chart has each value that the page for Bitnami's users names", () => {
  const page = textOf("docs/reference/bitnami-values.md");
  const places = page.match(/(?<= \| ).*|^These values keep.*/gm)?.join() ?? "";
  const paths = [...places.matchAll(/`([\w.]+)`/g)].map(([, path]) => path as string);
  expect(paths.length).toBeGreaterThan(30);
  const values = read("deploy/chart/values.yaml");
  for (const path of paths) expect(values).toHaveProperty(path);
});

describe.skipIf(helm === undefined)("Helm", () => {
  test.each([
    ["replicaCount=5", "replicaCount"],
    ["replicas=0", "replicas"],
    ["storage.size=8GB", "size"],
    ["tls.users={App}", "users"],
    ["tls.enabled=false,tls.hosts={a}", "tls.hosts has no effect"],
    ["backup.target=/tmp/b", "target"],
    ["backup.target=/backup/b", "need each other"],
    ["backup.claim=b", "need each other"],
    ["backup.target=s3://b", "S3 needs backup.secret"],
    ["backup.serviceAccount.annotations.a=b", "no effect without backup.serviceAccount.create"],
    ["backup.extraArgs={--keep=1d}", "no effect without backup.target"],
    ["init.enabled=false,init.from=/backup/b,backup.claim=b", "no effect with init.enabled=false"],
    ["nameOverride=a,fullnameOverride=b", "nameOverride has no effect"],
    ["fullnameOverride=no", "no keyword of YAML"],
    ["podLabels.app\\.kubernetes\\.io/name=a", "sets app.kubernetes.io/name itself"],
    ["auth.rootPasswordSecret=a", "no effect with TLS"],
    ["auth.rootPasswordKey=a", "no effect without auth.rootPasswordSecret"],
    ["extraEnvVars[0].name=POD", "the pod uses already"],
    ["extraVolumes[0].name=data", "the pod uses already"],
    ["extraVolumes[0].name=a", "must have the same names"],
    ["extraVolumeMounts[0].name=tmp,extraVolumeMounts[0].mountPath=/var/lib/quorate/data", "would hide the data"],
    ["forceRestart=true", "forceRestart"],
    ["monitoring.labels.a=b", "monitoring.labels has no effect"],
    ["monitoring.alerts=deploy/alerts.yaml", "--set-file"],
  ])("the chart refuses %s", async (values, message) => {
    await expect(render(`--set=${values}`)).rejects.toThrow(message);
  });

  test("the advice for a busy node raises the request for CPU, and keeps the memory", async () => {
    const [, values] = /`--set (resources\S+)`/.exec(textOf("docs/reference/chart.md"));
    const { of } = await render(`--set=${values}`);
    expect(of("StatefulSet").spec.template.spec.containers[0].resources).toEqual({
      requests: { cpu: 1, memory: "1Gi" },
      limits: { memory: "1Gi" },
    });
  });

  test("the agent and the job of a restore get service accounts with the role of AWS, and need no Secret", async () => {
    const [, values] = /^```yaml\n(backup:.*?)^```/ms.exec(textOf("docs/reference/chart.md"));
    const { backup } = parse(values);
    const { all, of } = await render(`--set-json=backup=${JSON.stringify(backup)}`, "--set=init.from=s3://b");
    for (const { spec } of [of("Deployment"), all.find(({ metadata }) => metadata.name.includes("-init-"))]) {
      const name = spec.template.spec.serviceAccountName;
      const account = all.find(({ kind, metadata }) => kind === "ServiceAccount" && metadata.name === name);
      expect(account.metadata.annotations).toEqual(backup.serviceAccount.annotations);
    }
    const earlier = await render(
      "--set=backup.target=s3://b,backup.secret=s,backup.serviceAccount=null,init.from=s3://a",
    );
    expect(earlier.of("Deployment").spec.template.spec).not.toHaveProperty("serviceAccountName");
  });

  test("the chart renders the same objects each time, and none is a Secret", async () => {
    const { all, of } = await render();
    expect((await render()).all).toEqual(all);
    expect(of("Secret")).toBeUndefined();
    expect(new Set(all.map(({ metadata }) => metadata.namespace))).toEqual(new Set(["123"]));
  });

  test("the text of a value stays one argument, and all pods use a supplied key", async () => {
    const backup = { target: 's3://b/a: "#{{ x }}" $(HOME)', secret: "s3" };
    const { all, of } = await render(`--set-json=backup=${JSON.stringify(backup)}`, "--set=tls.keySecret=own");
    expect(of("Deployment").spec.template.spec.containers[0].command[3]).toBe('s3://b/a: "#{{ x }}" $$(HOME)');
    expect(JSON.stringify(all)).not.toContain("shop-quorate-key");
  });

  test("the ServiceMonitor selects the Service with the metrics, and the alerts are those of the file", async () => {
    const { all, of } = await render(
      "--set=monitoring.serviceMonitor=true,monitoring.labels.release=prometheus",
      "--set-file=monitoring.alerts=deploy/alerts.yaml",
    );
    expect(of("PrometheusRule")).toMatchObject({
      metadata: { labels: { release: "prometheus" } },
      spec: read("deploy/alerts.yaml"),
    });
    const { selector, endpoints } = of("ServiceMonitor").spec;
    const services = all.filter(
      ({ kind, spec }) => kind === "Service" && spec.ports.some(({ name }) => name === endpoints[0].port),
    );
    expect(services).toMatchObject([{ metadata: { labels: selector.matchLabels } }]);
  });

  const withBackup = "--set=backup.target=s3://b,backup.secret=s3";

  test("the usual values reach their objects as text, and all objects and pods name the instance", async () => {
    const text = 'a: "{{ x }}" $(POD)';
    const values = {
      fullnameOverride: "etcd",
      commonLabels: { team: "007" },
      commonAnnotations: { note: text },
      podLabels: { tier: "true" },
      affinity: { nodeAffinity: {} },
      extraEnvVars: [{ name: "A", value: text }],
      extraVolumes: [{ name: "jwt", secret: { secretName: "jwt" } }],
      extraVolumeMounts: [{ name: "jwt", mountPath: "/etc/jwt" }],
      service: { type: "LoadBalancer", annotations: { internal: "true" } },
    };
    const { all, of } = await render(
      `--set-json=${JSON.stringify(values)}`,
      withBackup,
      "--set=monitoring.serviceMonitor=true,tls.keySecret=own",
    );
    for (const { metadata } of all.flatMap((one) => [one, one.spec?.template ?? one]))
      expect(metadata).toMatchObject({
        labels: { team: "007", "app.kubernetes.io/instance": "shop" },
        annotations: { note: text },
      });
    expect(all.filter(({ metadata }) => !metadata.name.startsWith("etcd"))).toEqual([]);
    expect(all.filter(({ spec }) => spec?.type === "LoadBalancer")).toMatchObject([
      { metadata: { name: "etcd-client", annotations: { internal: "true" } } },
    ]);
    const { selector, template } = of("StatefulSet").spec;
    expect(selector.matchLabels).toEqual({ "app.kubernetes.io/name": "etcd-quorate" });
    expect(template).toMatchObject({ metadata: { labels: values.podLabels }, spec: { affinity: values.affinity } });
    expect(template.spec.volumes).toContainEqual(values.extraVolumes[0]);
    expect(template.spec.containers[0].volumeMounts).toContainEqual(values.extraVolumeMounts[0]);
    expect(template.spec.containers[0].env).toContainEqual({ name: "A", value: 'a: "{{ x }}" $$(POD)' });
  });

  test("all pods get the password of root, and no IDs with the values for OpenShift", async () => {
    const [, openShift] = /`--set (podSecurityContext.*?)`/.exec(textOf("docs/reference/chart.md")) ?? [];
    const { all } = await render(
      `--set=${openShift},tls.enabled=false,auth.rootPasswordSecret=a,auth.rootPasswordKey=b`,
      withBackup,
    );
    const pods = all.flatMap(({ spec }) => spec?.template?.spec ?? []);
    expect(pods).toHaveLength(4);
    for (const { securityContext, containers } of pods) {
      expect(Object.keys(securityContext)).toEqual(["fsGroupChangePolicy", "runAsNonRoot", "seccompProfile"]);
      expect(containers[0].env).toContainEqual({
        name: "ETCDCTL_PASSWORD",
        valueFrom: { secretKeyRef: { name: "a", key: "b", optional: true } },
      });
    }
  });

  test("with init.enabled=false, only a restore may bootstrap a cluster, and it gets its flags", async () => {
    const commandWith = async (values: string) =>
      (await render(`--set=init.enabled=false,tls.keySecret=own,${values}`, withBackup)).of("Job").spec.template.spec
        .containers[0].command;
    expect(await commandWith("replicas=1")).toContain("--only-secrets");
    const restore = await commandWith("init.replaces=a1,init.from=s3://a,init.extraArgs={--history=2}");
    expect(restore).toEqual(expect.arrayContaining(["--from=s3://a", "--history=2", "--source=s3://a --history=2"]));
    expect(restore).not.toContain("--only-secrets");
  });

  test("the backup agent is ready only with a current backup, also with the user's address for metrics", async () => {
    const metrics = newMetrics();
    const server = createServer((_, response) => response.end(metricsText(metrics)));
    onTestFinished(() => void server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const { of } = await render(withBackup, `--set=backup.extraArgs={--metrics-addr=127.0.0.1:${port}}`);
    const [, ...args] = of("Deployment").spec.template.spec.containers[0].readinessProbe.exec.command;
    for (const [ageSeconds, code] of [
      [121, 1],
      [0, 0],
    ] as const) {
      metrics.complete_timestamp_seconds = Date.now() / 1000 - ageSeconds;
      expect(await runProgram(process.execPath, args)).toMatchObject({ code, stderr: "" });
    }
  });

  test.skipIf(promtool === undefined)(
    "Prometheus alerts when pods do not answer or are missing, also with fullnameOverride",
    async () => {
      const { all } = await render(
        withBackup,
        "--set=monitoring.serviceMonitor=true,fullnameOverride=backups",
        "--set-file=monitoring.alerts=deploy/alerts.yaml",
      );
      const [members, agent] = all.flatMap(({ spec }) => spec?.endpoints?.[0].relabelings[0].replacement ?? []);
      const story = (alert: string, job: string, ...pods: string[]) => ({
        input_series: pods.map((values, at) => ({ series: `up{job="${job}",instance="${at}"}`, values })),
        promql_expr_test: [0, 1].map((value) => ({
          expr: `count(ALERTS{alertstate="firing",alertname="${alert}"}) or vector(0)`,
          eval_time: `${8 + 8 * value}m`,
          exp_samples: [{ labels: "{}", value }],
        })),
      });
      const up = "1+0x20";
      const silent = "1+0x8 0+0x11";
      const gone = "1+0x8 stale";
      const tests = [
        story("QuorateAllMembersDown", members, silent, silent, silent),
        story("QuorateAllPodsMissing", members, gone, gone, gone),
        story("QuoratePodMissing", members, up, up, gone),
        story("QuorateBackupPodMissing", agent, silent),
      ].map((one) => ({ ...one, interval: "1m" }));
      const cwd = scopeOfTest().dir();
      writeFileSync(join(cwd, "rules.yaml"), JSON.stringify({ groups: all.flatMap(({ spec }) => spec?.groups ?? []) }));
      writeFileSync(join(cwd, "tests.yaml"), JSON.stringify({ rule_files: ["rules.yaml"], tests }));
      const { code, stdout, stderr } = await runProgram(promtool as string, ["test", "rules", "tests.yaml"], { cwd });
      expect(code, stdout + stderr).toBe(0);
    },
  );
});
