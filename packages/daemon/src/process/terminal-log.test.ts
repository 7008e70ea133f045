import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { ZapLogger } from "@quorate/platform";
import { expect, test } from "vitest";
import { quorateVersion } from "@quorate/config";
import { unknownHost } from "@quorate/server";
import { hiddenWarnings, rewordedEntries, shownInfos } from "./terminal-events.ts";
import { TerminalLog } from "./terminal-log.ts";

const config = {
  name: "m1",
  dataDir: "data",
  advertiseClientUrls: [{ host: "a", text: "https://a:2379" }],
  initialAdvertisePeerUrls: [{ host: "a", text: "https://a:2380" }],
  clusterKey: "my key",
  clientTls: { certFile: "", autoTls: false },
};

function setUp(columns = 200) {
  const screen = { text: "", nowMs: 0 };
  const terminal = new TerminalLog({
    write: (text) => (screen.text += text),
    columns: () => columns,
    wallMs: () => screen.nowMs,
  });
  terminal.server = { config, member: { stateMachine: { membership: { list: () => [{ id: 0xb2n, name: "m2" }] } } } };
  const logger = new ZapLogger(terminal, { level: "info", format: "json" });
  /** Returns the lines that the entry adds, without the column of the time. */
  const log = (level, message, fields) => {
    screen.text = "";
    logger.log(level, message, fields);
    return screen.text
      .split("\n")
      .slice(0, -1)
      .map((line) => line.slice(10));
  };
  return { screen, terminal, log };
}

test("a terminal shows the name, the absolute directory and the addresses that are known", () => {
  const { screen, terminal } = setUp();
  terminal.showSettings({ ...config, initialAdvertisePeerUrls: [{ host: unknownHost, text: "https://x:2380" }] });
  expect(screen.text).toBe(
    `Quorate ${quorateVersion}\n  Name        m1\n  Directory   ${resolve("data")}\n` +
      "  Client URL  https://a:2379\n  Peer URL    not known yet\n\n",
  );
});

test.each([
  ["info", "starting an etcd server", { name: "m1" }, []],
  ["warn", "'data-dir' was empty; using default", {}, []],
  ["info", "raft.node: a1 elected leader b2 at term 2", {}, ["The leader is m2."]],
  ["info", "raft.node: a1 changed leader from b2 to c3 at term 3", {}, ["The leader is c3."]],
  ["info", "raft.node: a1 lost leader b2 at term 3", {}, ["This member has no leader."]],
  ["info", "the disk works again", {}, ["The disk works again."]],
  ["info", "compacted the oldest revisions, because of x", {}, ["Compacted the oldest revisions, because of x."]],
  [
    "warn",
    "something new",
    { advice: "run `x`", "local-member-id": "a1", "peer-id": "b2", urls: ["a", "b"], none: "", error: "it broke" },
    ["Warning: something new", "it broke", "peer-id: m2; urls: a, b", "Next: run `x`"],
  ],
  ["error", "wrong", { flag: "--name", error: "--name is empty" }, ["Error: wrong", "--name is empty"]],
  ["fatal", "a bug", { stacktrace: "Error: x\n  at f" }, ["Error: a bug", "Error: x", "at f"]],
  ["warn", "a name", { name: "\x1b[2Ja\nb" }, ["Warning: a name", "name: \\x1b[2Ja\\x0ab"]],
])("a terminal words or hides the %s entry %j", (level, message, fields, lines) => {
  expect(setUp().log(level, message, fields)).toEqual(lines);
});

test("the journal gets each entry with its level, without a time and without line breaks in a sentence", () => {
  const written = [];
  const journal = new TerminalLog({ write: (...both) => written.push(both), columns: undefined, wallMs: () => 0 });
  const logger = new ZapLogger(journal, { level: "info", format: "json" });
  const error = "a long text ".repeat(20).trim();
  logger.log("error", "wrong", { error });
  logger.log("info", "the machine enters a phase", { phase: "opening" });
  logger.log("warn", "lost contact with a peer", { "peer-id": "b2", error: "refused" });
  expect(written).toEqual([
    [`Error: wrong\n  ${error}\n`, "error"],
    ["Phase: opening.\n", "info"],
    ["Warning: member b2 is unreachable\n  refused\n", "warn"],
  ]);
});

test("a terminal breaks long lines at its width, but not inside a command", () => {
  const lines = setUp(40).log("warn", "the first words fill a line; run `quoratectl member status --write-out json`.");
  expect(lines).toEqual([
    "Warning: the first words fill",
    "a line; run",
    "`quoratectl member status --write-out json`.",
  ]);
});

test("a waiting machine shows only the new sentences of its reason, until its member has started", () => {
  const { log } = setUp();
  const wait = (reason) => log("warn", "this machine waits for its cluster", { reason });
  expect(wait("Run init. No answer from a.b.")).toEqual([
    "This machine waits for its cluster.",
    "Run init.",
    "No answer from a.b.",
  ]);
  expect(wait("Run init.")).toEqual([]);
  expect(wait("Run init. No answer from c.")).toEqual(["Still waiting.", "No answer from c."]);
  log("info", "starting etcd server");
  expect(wait("Run init.")).toEqual(["This machine waits for its cluster.", "Run init."]);
});

test("a terminal shows the loss and the return of a peer once each", () => {
  const { log } = setUp();
  const probe = () => log("warn", "prober detected unhealthy status", { "remote-peer-id": "b2", error: "refused" });
  const activate = () => log("info", "peer became active", { "peer-id": "b2" });
  const lost = ["Warning: member m2 is unreachable", "refused"];
  expect([activate(), probe(), probe(), activate(), probe()]).toEqual([
    [],
    lost,
    [],
    ["Member m2 is reachable again."],
    lost,
  ]);
});

test("a terminal repeats the last warning only after a minute", () => {
  const { screen, log } = setUp();
  const lineCounts = [0, 59_999, 60_000].map((nowMs) => {
    screen.nowMs = nowMs;
    return log("warn", "slow").length;
  });
  expect(lineCounts).toEqual([1, 0, 1]);
});

test("a member with several client ports names its next step once for each start", () => {
  const { log } = setUp();
  const serve = () => log("info", "ready to serve client requests");
  const lines = [
    "Serving clients at https://a:2379.",
    "Next: look at the members with",
    "`quoratectl --endpoints https://a:2379 --cluster-key 'my key' member status`",
  ];
  expect(serve()).toEqual(lines);
  log("warn", "another entry");
  expect(serve()).toEqual([]);
  log("info", "starting etcd server");
  expect(serve()).toEqual(lines);
});

test("each message that the terminal selects is still logged by the code", () => {
  const code = ["datadir", "member", "machine", "peer", "config", "server", "daemon"]
    .map((name) => join(import.meta.dirname, "../../..", name, "src"))
    .flatMap((folder) => readdirSync(folder, { recursive: true, encoding: "utf8" }).map((file) => join(folder, file)))
    .filter((file) => /(?<!\.test|terminal-events)\.ts$/.test(file))
    .map((file) => readFileSync(file, "utf8"))
    .join();
  const messages = [...hiddenWarnings, ...shownInfos, ...rewordedEntries.keys()];
  expect(
    messages.filter((message) => !code.includes(`"${message}"`) && !code.includes(`${message}, because `)),
  ).toEqual([]);
});
