/** Compares the output of `quoratectl watch` with that of the real `etcdctl watch` on the same server. */
import { Client } from "@quorate/client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ctlOk, realBinary, Scope, ServerCluster } from "../support/index.ts";
import { ToolPair } from "./support/tool-pair.ts";

const scope = new Scope();
afterAll(() => scope.close());

const tools = ["etcd-3.6", "etcdctl-3.6"];

describe.skipIf(tools.some((name) => realBinary(name) === undefined))("quoratectl watch and etcdctl 3.6", () => {
  let endpoints: string[] = [];
  let start = 0;
  const put = (...words: string[]): Promise<string> => ctlOk(words, { endpoints, program: "etcdctl-3.6" });
  const startBoth = (args: readonly string[], env: Readonly<Record<string, string>> = {}): ToolPair =>
    new ToolPair(scope, ["watch", ...args], { endpoints, env });

  beforeAll(async () => {
    endpoints = (await ServerCluster.start(scope, { program: "etcd-3.6", members: 1 })).endpoints;
    for (let i = 0; i < 5; i++) await put("put", "old", String(i));
    await put("compact", "4");
    start = 6;
    await put("put", "k", 'a "b" é');
    await put("put", "k", "2");
    await put("put", "k2", "\u0001<&>");
    await put("del", "k");
    await put("put", "end", "END");
  });

  test.each(
    [[], ["--prev-kv"], ["--hex"], ["--hex", "--prev-kv"]].flatMap((options) =>
      ["simple", "json", "fields", "protobuf"].map((form) => [[...options, "-w", form]] as const),
    ),
  )("quoratectl watch %j prints the same events as etcdctl", async (options) => {
    const both = startBoth([`--rev=${start}`, ...options, "", "--prefix"]);
    const last = options.includes("--hex") && options.includes("simple") ? "\\x45\\x4e\\x44" : undefined;
    await both.wrote(last ?? (options.includes("json") ? "RU5E" : "END"));
    // In this form, a line follows the value, and etcdctl writes each line by itself.
    if (options.includes("fields")) await both.wrote('"END"\n"Lease" : 0');
    const { ours, theirs } = await both.stop();
    expect(ours).toEqual(theirs);
  });

  test("quoratectl watch prints a history of several responses like etcdctl", async () => {
    const writer = new Client({ endpoints });
    for (let i = 0; i < 30; i++)
      await writer.put({ key: Buffer.from(`large/${i}`), value: Buffer.alloc(200_000, 97 + (i % 26)) });
    await writer.put({ key: Buffer.from("large/last"), value: Buffer.from("THE END") });
    await writer.close();
    const both = startBoth(["large/", "--prefix", `--rev=${start}`]);
    await both.wrote("THE END\n");
    const { ours, theirs } = await both.stop();
    expect(ours.stdout.length).toBeGreaterThan(6_000_000);
    expect(ours.stdout === theirs.stdout).toBe(true);
  });

  // The history before revision 4 is compacted.
  test.each([
    [["old", "--rev=2"]],
    [["old", "--rev=2", "-w", "json"]],
    [["old", "--rev=2", "-w", "fields"]],
    [["old", "--rev=2", "-w", "protobuf"]],
    [["old", "--rev=2", "-w", "table"]],
    [["old", "--rev=5", "-w", "table"]],
    [["old", "--rev=5", "-w", "bogus"]],
    [["old", "--rev=-1", "-w", "json"]],
    [["z", "a"]],
    [["z", "a", "-w", "json"]],
    [[]],
    [["--rev=5"]],
    [["a", "b", "--prefix"]],
    [["a", "--"]],
    [["k", "--rev=6", "--", "sh", "-c", 'env | grep ^ETCD_ | sort; echo "x y" >&2; exit 3']],
    [["k", "--rev=6", "--", "no-such-program", "a b"]],
    [["k", "--rev=6", "--", "./no-such-program"]],
    [["k", "--rev=6", "--", "sh", "-c", "kill -9 $$"]],
  ])("quoratectl watch %j ends with the same output and exit status as etcdctl", async (args) => {
    const { ours, theirs } = await startBoth(args).end();
    expect(ours).toEqual(theirs);
  });

  test.each([
    [{ ETCDCTL_WATCH_KEY: "k" }, ["k"]],
    [{ ETCDCTL_WATCH_KEY: "k" }, ["k", "--", "true"]],
    [{ ETCDCTL_WATCH_RANGE_END: "k" }, ["--rev=6"]],
    [{ ETCDCTL_WATCH_KEY: "k", ETCDCTL_WATCH_RANGE_END: "l" }, ["--prefix"]],
    [{ ETCDCTL_WATCH_KEY: "k" }, ["--rev=6", "--", "false"]],
  ])("quoratectl watch fails like etcdctl with the variables %j and the arguments %j", async (env, args) => {
    const { ours, theirs } = await startBoth(args, env).end();
    expect(ours).toEqual(theirs);
  });

  test("quoratectl watch takes a range from variables, and runs a command for each event", async () => {
    const env = { ETCDCTL_WATCH_KEY: "k", ETCDCTL_WATCH_RANGE_END: "l" };
    const both = startBoth(["--rev=6", "--", "sh", "-c", "env | grep ^ETCD_ | sort"], env);
    await both.wrote('ETCD_WATCH_EVENT_TYPE="DELETE"');
    await both.wrote('ETCD_WATCH_VALUE=""\n');
    const { ours, theirs } = await both.stop();
    expect(ours).toEqual(theirs);
  });

  test("quoratectl watch prints progress notifications like etcdctl", async () => {
    const flags = ["--watch-progress-notify-interval=200ms"];
    const quick = await ServerCluster.start(scope, { program: "etcd-3.6", members: 1, flags });
    const both = new ToolPair(scope, ["watch", "k", "--progress-notify", "-w", "json"], { endpoints: quick.endpoints });
    await both.wrote("progress notify: 1\n{");
    const { ours, theirs } = await both.stop();
    const first = ({ stdout }: { stdout: string }): string[] => stdout.split("\n").slice(0, 2);
    expect(first(ours)).toEqual(first(theirs));
  });

  test("quoratectl watch -i accepts and refuses the same lines as etcdctl", async () => {
    const both = startBoth(["-i"]);
    both.type("watch k --rev=6");
    await both.wrote("DELETE\nk\n\n");
    both.type("progress");
    await both.wrote("progress notify: ");
    for (const line of ["bogus x", "", "watch", "watch k --prefix j"]) both.type(line);
    both.type("watch old --rev=2");
    both.type("\"watch\" 'end' --rev=6 -- echo 'for the end'");
    await both.wrote("for the end\n");
    const { ours, theirs } = await both.end();
    // The refusal of the compacted watch comes after the server's response.
    const sorted = ({ stderr }: { stderr: string }): string[] => stderr.split("\n").sort();
    expect(ours.stdout).toBe(theirs.stdout);
    expect(sorted(ours)).toEqual(sorted(theirs));
    expect(ours.code).toBe(theirs.code);
  });

  test.each([
    "watch k --bogus",
    "watch k --",
    "watch k --rev=x",
    "watch --rev=6",
    '"a\\q"',
    "watch k --rev=6 -- false",
  ])("the line %s ends quoratectl watch -i with the same output as etcdctl", async (line) => {
    const both = startBoth(["-i"]);
    both.type(line);
    const ended = Promise.all(both.both.map((one) => one.closed()));
    await ended;
    const { ours, theirs } = await both.end();
    expect(ours).toEqual(theirs);
  });

  test("quoratectl watch exits without a message if the reader of its output is gone", async () => {
    const { ours } = startBoth(["", "--prefix", "--rev=6"]);
    ours.closeOutput();
    await put("put", "more", "1");
    await ours.closed();
    expect([ours.exitCode, ours.stderr]).toEqual([141, ""]);
  });
});
