import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { planDevCluster, Scope } from "../support/index.ts";
import { installPacked, pack, run, timeoutMs } from "./install.ts";

const scope = new Scope();
afterAll(() => scope.close());

test("the installed packages start a cluster, and the client reads a put of quoratectl", {
  timeout: timeoutMs,
}, async () => {
  const project = await installPacked(scope, await pack(scope));
  const bin = (name) => join(project, "node_modules/.bin", name);
  const dataDir = scope.dir("dev");
  await planDevCluster(dataDir);
  const dev = scope.spawn({ name: "dev", command: bin("quorate"), args: ["dev", "--data-dir", dataDir] });
  scope.defer(() => dev.stop());
  const [, endpoint] = await dev.waitForOutput(/ETCDCTL_ENDPOINTS=([^,]+),/, 60_000);
  expect(await run(project, bin("quoratectl"), "--endpoints", endpoint, "put", "greeting", "hello")).toBe("OK\n");
  const program = `import { connect } from "@quorate/client";
    const etcd = connect({ endpoints: ["${endpoint}"] });
    console.log((await etcd.keyspace("").get("greeting")).value);
    await etcd.close();`;
  for (const text of [program, program.replace("@quorate/", "quorate/")])
    expect(await run(project, process.execPath, "--input-type=module", "-e", text)).toBe("hello\n");
});
