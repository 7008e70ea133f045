/** Renders the chart with real Helm. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { realBinary, repositoryRoot, runProgram } from "../support/index.ts";

const helm = realBinary("helm");
const read = (path: string) => parse(readFileSync(join(repositoryRoot, path), "utf8"));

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
    ["backup.extraArgs={--keep=1d}", "no effect without backup.target"],
    ["init.enabled=false,init.replaces=a1", "no effect with init.enabled=false"],
    ["monitoring.labels.a=b", "monitoring.labels has no effect"],
    ["monitoring.alerts=deploy/alerts.yaml", "--set-file"],
  ])("the chart refuses %s", async (values, message) => {
    await expect(render(`--set=${values}`)).rejects.toThrow(message);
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
});
