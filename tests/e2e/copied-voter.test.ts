/** Follows "Copies of a cluster with one voter" in docs/reference/known-issues.md. */
import { cpSync } from "node:fs";
import { expect, test } from "vitest";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { bootstrapCluster, ServerCluster } from "../support/index.ts";

const keysAt = ({ clientUrl }) =>
  clientOfTest({ endpoints: clientUrl, followMembers: false, timeoutMs: 30_000 }).keyspace("");

test("the copy of an only voter that stops serving keeps its writes, and serves them only with --trust-copy", {
  timeout: 180_000,
}, async () => {
  const [original, copy] = (await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 2 })).members;
  await bootstrapCluster({ members: [original] }, () => []);
  await original.stop();
  cpSync(original.dataDir, copy.dataDir, { recursive: true });
  const own = copy.flags.filter((flag) => !/^--(initial-cluster|name)/.test(flag));
  copy.flags = ["start", "--insecure", `--peers=${original.peerUrl},${copy.peerUrl}`, ...own];
  copy.start();
  await keysAt(copy).put("k", "of the copy");
  // They must not meet before the original is ahead.
  copy.process.signal("SIGSTOP");
  original.start();
  for (const value of ["first", "second"]) await keysAt(original).put("k", value);
  copy.process.signal("SIGCONT");
  expect((await copy.process.waitForExit(60_000)).code).toBe(81);
  expect(copy.process.output).toContain("keep both directories");
  await original.stop();
  expect((await copy.start().waitForExit(60_000)).code).toBe(1);
  copy.flags.push(/once with (--[\w-]+)/.exec(copy.process.output)[1]);
  copy.start();
  expect((await keysAt(copy).get("k")).value).toBe("of the copy");
});
