import { AlarmType, encodeAlarmResponse, MaintenanceMethods, Status } from "@quorate/api";
import { toMemberId } from "@quorate/base";
import { failed, fakeConnect } from "@quorate/client/testing";
import { expect, test } from "vitest";
import { FakeIo, type FakeIoOptions } from "../testing/fake-io.ts";
import { runCtl } from "./main.ts";

interface Run {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

async function run(args: readonly string[], options: FakeIoOptions = {}): Promise<Run> {
  const io = new FakeIo(options);
  const code = await runCtl(args, io);
  return { code, out: io.output.toString(), err: io.errors };
}

test("quoratectl prints the server's explanation below its error message", async () => {
  const message = "etcdserver: re-configuration failed due to not enough started members";
  const explanation = "m2 has not started: start it first";
  const connect = fakeConnect({ unary: () => ({ ...failed(Status.unknown, message), explanation }) });
  expect(await run(["member", "remove", "1"], { connect })).toEqual({
    code: 1,
    out: "",
    err: `Error: ${message}\nm2 has not started: start it first\n`,
  });
});

test.each([
  [["get", "a"], { ETCDCTL_USER: "root:secret\r" }, "the value of --user has a carriage return (CR)"],
  [["get", "a", "--user=root"], { ETCDCTL_PASSWORD: '"secret"' }, "the value of --password has quotation marks"],
  [["get", "a"], { ETCDCTL_WATCH_KEY: '"k"' }, "ETCDCTL_WATCH_KEY has quotation marks"],
  [["put", "a", "--endpoints", "h:1,", "h:2"], {}, '"h:1,": a space after a comma ends the list'],
])("quoratectl %j with the variables %j warns of a probable typing error", async (args, variables, warning) => {
  const connect = fakeConnect({ unary: () => failed(Status.unknown, "refused") });
  const { err } = await run(args, { connect, variables });
  expect(err).toContain(`Warning: ${warning}`);
  expect(err).not.toContain("secret");
});

test("requests to an endpoint without a server fail with the deadline", async () => {
  const connect = fakeConnect({ unary: () => failed(Status.unavailable, "refused", true) });
  expect(await run(["put", "a", "b"], { connect })).toEqual({
    code: 1,
    out: "",
    err: "Error: context deadline exceeded\nlast error, from 127.0.0.1:2379: refused\n",
  });
  const status = await run(["endpoint", "status", "--endpoints=h:1"], { connect });
  expect(status).toEqual({
    code: 1,
    out: "",
    err: "Failed to get the status of endpoint h:1 (context deadline exceeded)\nlast error, from h:1: refused\n",
  });
});

test("endpoint health fails when one of several members has an alarm", async () => {
  const alarms = [{ memberId: toMemberId(7n), alarm: AlarmType.NOSPACE }];
  const connect = fakeConnect({
    unary: ({ endpoint, path }) => {
      const isFull = endpoint === "full:1" && path === MaintenanceMethods.alarm;
      return { ok: true, message: isFull ? encodeAlarmResponse({ alarms }) : new Uint8Array(0) };
    },
  });
  expect((await run(["endpoint", "health", "--endpoints=good:1,better:1"], { connect })).code).toBe(0);
  const { code, err } = await run(["endpoint", "health", "--endpoints=good:1,full:1"], { connect });
  expect([code, err]).toEqual([1, expect.stringContaining("unhealthy cluster")]);
});

test("a list of endpoints can end with a comma", async () => {
  const connect = fakeConnect({ unary: () => ({ ok: true, message: new Uint8Array(0) }) });
  const result = await run(["put", "a", "b", "--endpoints=good:1,"], { connect });
  expect(result).toEqual({ code: 0, out: "OK\n", err: "" });
});

// Messages and statuses as printed by etcdctl 3.6.14.
test.each([
  [["--cert=", "get", "k"], 128, "Error: empty string is passed to --cert option\n"],
  [["--cert=nofile", "--key=nofile", "get", "k"], 128, "Error: open nofile: no such file or directory\n"],
  [["--endpoints=", "get", "k"], 2, "Error: etcdclient: no available endpoints\n"],
  [
    ["get", "--limit", "x", "k"],
    1,
    'Error: invalid argument "x" for "--limit" flag: strconv.ParseInt: parsing "x": invalid syntax\n\n',
  ],
])("quoratectl %j fails like etcdctl 3.6", async (args, code, err) => {
  expect(await run(args)).toMatchObject({ code, err });
});

test("quoratectl accepts a unique prefix of a command, also after global flags", async () => {
  expect((await run(["--endpoints", "h:1", "vers"])).out).toMatch(/^etcdctl version: 3\.6\.\d+\nAPI version: 3\.6\n/);
  expect((await run(["m"])).code).toBe(1);
  expect((await run(["bogus"])).err).toContain('unknown command "bogus"');
  expect((await run(["member", "rem"])).err).toBe("Error: member ID is not provided\n");
});

test("help goes to stdout, and its exit status is 0", async () => {
  for (const args of [[], ["-h"], ["help"], ["member"], ["help", "get"], ["get", "--help"]]) {
    const { code, out, err } = await run(args);
    expect([code, err]).toEqual([0, ""]);
    expect(out).toContain("USAGE:");
  }
});

test("a missing command with a flag that does not exist fails like in etcdctl, so that scripts notice it", async () => {
  for (const [args, flag] of [
    [["snapshot", "--data-dir=new"], "--data-dir"],
    [["--bogus"], "--bogus"],
    [["--prefix"], "--prefix"],
  ] as const) {
    const { code, out, err } = await run(args);
    expect([code, err]).toEqual([1, `Error: unknown flag: ${flag}\n\n`]);
    expect(out).toContain("USAGE:");
  }
  expect((await run(["endpoint", "--cluster"])).code).toBe(0);
});

test.each([
  ["--endpoints=y:1", { ENDPOINTS: "x:1" }, "ENDPOINTS=[y:1]"],
  ["--endpoints=y:1", { DISCOVERY_SRV: "other.invalid" }, "DISCOVERY_SRV=\n"],
  ["--command-timeout=1s", { COMMAND_TIMEOUT: "2s" }, "COMMAND_TIMEOUT=1000ms"],
  ["--credentials=mine", { CACERT: "a", CLUSTER_KEY: "b" }, "CACERT=\nETCDCTL_CERT=\nETCDCTL_CLUSTER_KEY=\n"],
  ["--cert=mine", { CREDENTIALS: "a" }, "CREDENTIALS=\n"],
  ["--cert=mine", { CACERT: "a" }, "CACERT=a\n"],
  ["--user=bob:b", { USER: "ada", PASSWORD: "a" }, "PASSWORD=\n"],
  ["--user=ada", { USER: "ada", PASSWORD: "a" }, "PASSWORD=*"],
  ["--user=ada", { PASSWORD: "a" }, "PASSWORD=*"],
])("the flag %s and the variables %j give the setting %j", async (flag, names, setting) => {
  const variables = Object.fromEntries(Object.entries(names).map(([name, value]) => [`ETCDCTL_${name}`, value]));
  const { code, err } = await run([flag, "--debug", "version"], { variables });
  expect([code, err]).toEqual([0, expect.stringContaining(`ETCDCTL_${setting}`)]);
});

test("txn refuses an operation with an unknown flag, in one line", async () => {
  const { code, err } = await run(["txn"], { stdin: "\nget k --bogus\n\n\n" });
  expect([code, err]).toEqual([3, "Error: invalid txn request: get k --bogus\n"]);
});

test.each(["ETCDCTL_ENDPOINTS", "ETCDCTL_DISCOVERY_SRV"])(
  "a typed --peers outranks %s, also in advice",
  async (name) => {
    const connect = fakeConnect({ unary: () => failed(Status.unavailable, "see `quoratectl doctor`", true) });
    const { err } = await run(["put", "a", "b", "--peers=https://127.0.0.1:7001"], {
      connect,
      variables: { [name]: "other.invalid" },
    });
    expect(err).toContain("from https://127.0.0.1:7000: see `quoratectl --peers https://127.0.0.1:7001 doctor`");
  },
);
