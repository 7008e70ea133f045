import { Status } from "@quorate/api";
import { failed, fakeConnect } from "@quorate/client/testing";
import { expect, test } from "vitest";
import { FakeIo } from "../testing/fake-io.ts";
import { defaultOptions, parseOptions, takeVariables } from "../pflag.ts";
import { sameClusterCommand } from "./advice.ts";
import { globalOptions } from "./global-options.ts";
import { runCtl } from "./main.ts";

/** Runs quoratectl against a server that refuses everything. Returns what it has printed. */
async function refused(args: string, explanation: string, variables: Record<string, string> = {}): Promise<FakeIo> {
  const failure = { ...failed(Status.resourceExhausted, "etcdserver: mvcc: database space exceeded"), explanation };
  const io = new FakeIo({ connect: fakeConnect({ unary: () => failure }), variables });
  expect(await runCtl(args.split(" "), io)).not.toBe(0);
  return io;
}

test.each([
  "put k v",
  "get k -w json",
  "del k",
  "compaction 5",
  "lease grant 5",
  "lease revoke 5",
  "lease timetolive 5",
  "lease list",
  "lease keep-alive --once 5",
  "lock l",
  "elect e v",
  "alarm list",
  "alarm disarm",
  "defrag",
  "defrag --cluster",
  "endpoint health",
  "endpoint health -w json",
  "endpoint health --endpoints a:1,b:1",
  "endpoint status -w json",
  "endpoint hashkv",
  "member list",
  "member remove m1",
  "move-leader 48f6a56f96ee2d4f",
  "downgrade cancel",
])("quoratectl %s prints the explanation of a refusal once, and only on stderr", async (args) => {
  const io = await refused(args, "Do this.");
  expect(io.errors.match(/^Do this\.$/gm)).toHaveLength(1);
  expect(Buffer.from(io.output).toString()).not.toContain("Do this.");
});

const advice = "Run `quoratectl --endpoints https://a:1 --command-timeout 10m defrag`, not `--rejoin`.";

test("an advised command keeps its flags and gets the typed ones, although their variables are set", async () => {
  const variables = { ETCDCTL_ENDPOINTS: "b:1", ETCDCTL_INSECURE_SKIP_TLS_VERIFY: "false" };
  const io = await refused("put k v --insecure-skip-tls-verify", advice, variables);
  expect(io.errors).toContain(advice.replace("defrag", "--insecure-skip-tls-verify=true defrag"));
});

test("an advised command gets the TLS flags of the refused command", async () => {
  const io = await refused("put k v --insecure-skip-tls-verify", advice);
  expect(io.errors).toContain("--command-timeout 10m --insecure-skip-tls-verify=true defrag`");
});

test.each([
  ["", {}, "quoratectl undo"],
  ["--endpoints a:1,b:1 --user ada:secret", {}, "quoratectl undo --endpoints a:1,b:1 --user ada"],
  ["", { ETCDCTL_ENDPOINTS: "a:1", ETCDCTL_USER: "ada:secret" }, "ETCDCTL_ENDPOINTS=a:1 quoratectl undo"],
  [
    "--endpoints a:1",
    { ETCDCTL_CREDENTIALS: "my keys" },
    "ETCDCTL_CREDENTIALS='my keys' quoratectl undo --endpoints a:1",
  ],
  [
    "--endpoints a:1 --user bob",
    { ETCDCTL_ENDPOINTS: "b:1", ETCDCTL_USER: "ada" },
    "quoratectl undo --endpoints a:1 --user bob",
  ],
  ["", { QUORATE_PEERS: "a,b" }, "QUORATE_PEERS=a,b quoratectl undo"],
  ["--endpoints c:1", { QUORATE_PEERS: "a,b" }, "quoratectl undo --endpoints c:1"],
])("after the flags '%s' and the variables %j, the command for the same cluster is: %s", (flags, variables, line) => {
  const options = defaultOptions(globalOptions);
  parseOptions(flags.split(" ").filter(Boolean), options);
  takeVariables("ETCDCTL_", options, variables, () => undefined);
  expect(sameClusterCommand(options, variables, (given) => ["undo", ...given])).toBe(line);
});
