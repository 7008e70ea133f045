import { NodeDisk } from "@quorate/platform";
import { describe, expect, test } from "vitest";
import { memberOptions } from "@quorate/server/testing";
import { config, load, flagRefusal } from "./testing/flags.ts";

const cluster = "default=http://localhost:2380,b=http://b:2380";

describe("flags for safe membership", () => {
  test.each([
    ["zone", "eu west/1", { zone: "eu west/1" }],
    [
      "memory-limit",
      "384MiB",
      { memory: { log: 53_687_091 }, txnResponseBytesMax: 256 * 1024 * 1024, leasesMax: 191_739 },
    ],
    ["node", "worker-1.example", { zone: "worker-1.example" }],
    ["etcd-version", "3.7", { serverVersion: "3.7.3" }],
    ["rejoin", "true", { rejoin: true }],
    ["restored", "true", { restored: true }],
    ["trust-copy", "true", { trustCopy: true }],
    ["addresses-changed", "true", { addressesChanged: true }],
    ["member-add-policy", "immediate", { memberAddPolicy: "immediate" }],
    ["jump-revision", "false", { jumpRevision: false }],
    ["bootstrap-with-majority", "true", { bootstrapsWithMajority: true }],
    ["ignore-open-ports", "true", { ignoreOpenPorts: true }],
  ])("--%s reaches the member from a flag, a variable and a file, also next to a file", (name, value, expected) => {
    const args = ["--force-new-cluster", `--initial-cluster=${cluster}`];
    const file = `force-new-cluster: true\ninitial-cluster: ${cluster}\n`;
    const variables = { [`QUORATE_${name.toUpperCase().replaceAll("-", "_")}`]: value };
    expect(memberOptions(config(args), new NodeDisk())).not.toMatchObject(expected);
    for (const given of [
      config([...args, `--${name}=${value}`]),
      config(args, variables),
      config(["--config-file=f"], {}, { f: `${file}${name}: ${value}\n` }),
      config(["--config-file=f", `--${name}=${value}`], {}, { f: file }),
      config(["--config-file=f"], variables, { f: file }),
    ]) {
      expect(memberOptions(given, new NodeDisk())).toMatchObject(expected);
    }
  });

  test("--audit-log is read from a flag, a variable and a file", () => {
    const given = [
      config(["--audit-log=a.log"]),
      config([], { QUORATE_AUDIT_LOG: "a.log" }),
      config(["--config-file=f"], {}, { f: "audit-log: a.log\n" }),
    ];
    expect(given.map(({ log }) => log.auditLog)).toEqual(["a.log", "a.log", "a.log"]);
  });

  test("the node is the zone only of a member without one, and long names of nodes stay different", () => {
    const zoneOf = (QUORATE_ZONE: string, QUORATE_NODE: string) => config([], { QUORATE_ZONE, QUORATE_NODE }).zone;
    expect([zoneOf("west", "n1"), zoneOf("", "n1")]).toEqual(["west", "n1"]);
    const [a, b] = ["a", "b"].map((end) => zoneOf("", end.padStart(253, "n")));
    expect(a).toHaveLength(63);
    expect(a).not.toBe(b);
  });

  test.each([
    [["--node=a,b"], "is no host name"],
    [["--audit-log", "--rejoin"], "looks like a flag"],
    [["--audit-log=a.log", "--log-outputs=./a.log"], "is also in --log-outputs"],
    [["--zone= "], "--zone is blank"],
    [[`--zone=${"z".repeat(64)}`], "at most 63"],
    [["--zone=a\u001bb"], "control character"],
    [["--zone=a,b"], "a member has one zone"],
    [["--zone=a@b"], "a member has one zone"],
    [["--zone", "--rejoin"], "looks like a flag"],
    [["--member-add-policy=later"], "write learner-first or immediate"],
    [["--etcd-version=3.5"], "write 3.6 or 3.7"],
    [["--etcd-version=3.8"], "write 3.6 or 3.7"],
    [["--etcd-version=3.7.3"], "write 3.6 or 3.7"],
    [["--etcd-version="], "write 3.6 or 3.7"],
    [["--memory-limit=384"], "a number without a unit counts bytes"],
    [["--memory-limit=lots"], "write a number and a unit"],
    [["--jump-revision"], "no effect without --force-new-cluster"],
    [["--ignore-open-ports"], "no effect without --force-new-cluster"],
    [["--restored", "--trust-copy"], "give only --restored"],
    [["--addresses-changed"], "it is not set"],
    [["--addresses-changed", "--initial-cluster=default=h:1"], "it is invalid"],
    [["--addresses-changed", "--name=c", `--initial-cluster=${cluster}`], "does not name this member"],
    [["--addresses-changed", `--initial-cluster=${cluster},c=http://b:2380`], "http://b:2380 twice"],
  ])("the server refuses %j", (args, text) => {
    expect(flagRefusal(args)[0]).toContain(text);
  });

  test.each([
    ["ETCD_ZONE", "write QUORATE_ZONE"],
    ["QUORATE_TRUSTCOPY", "write QUORATE_TRUST_COPY"],
    ["quorate_zone", "write QUORATE_ZONE"],
    ["QUORATE_DATA_DIR", "write ETCD_DATA_DIR"],
    [
      "QUORATE_ZOEN",
      "the server reads QUORATE_PEERS, QUORATE_CLUSTER_KEY, QUORATE_INSECURE, QUORATE_STANDBY, QUORATE_ZONE",
    ],
  ])("the variable %s gets a warning with advice", (name, advice) => {
    for (const command of [load([], { [name]: "a" }), load(["--config-file=f"], { [name]: "a" }, { f: "" })]) {
      if (command.kind !== "serve") throw new Error(command.kind);
      expect(command.notices.map((notice) => notice.fields["advice"])).toContainEqual(expect.stringContaining(advice));
    }
  });

  test("a flag that etcd lacks wins over its variable, also next to a file", () => {
    expect(config(["--zone=a"], { QUORATE_ZONE: "b" }).zone).toBe("a");
    expect(config(["--zone=a", "--config-file=f"], { QUORATE_ZONE: "b" }, { f: "" }).zone).toBe("a");
  });

  test("the variables that Kubernetes sets for a service named quorate get no warning", () => {
    const command = load([], { QUORATE_SERVICE_HOST: "a", QUORATE_PORT: "b", QUORATE_PEERS_PORT_2380_TCP_ADDR: "c" });
    expect(command).toEqual(load([]));
  });
});
