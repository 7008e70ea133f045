import { afterAll, expect, test } from "vitest";
import { Scope, ServerCluster, serverCommand, type ServerMember } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const etcd = "etcd-3.6";
/** These fields differ between the programs. */
const differing = new Set(["ts", "caller", "git-sha", "go-version"]);

/** Returns the fields of the log line with the server's settings. Paths and URLs are replaced. */
function startFields(member: ServerMember): [string, unknown][] {
  const lines = member.process.logLines().filter(({ msg }) => msg === "starting an etcd server");
  expect(lines).toHaveLength(1);
  const text = JSON.stringify(lines[0])
    .replaceAll(member.dataDir, "DATA")
    .replaceAll(member.peerUrl, "PEER")
    .replaceAll(member.clientUrl, "CLIENT");
  const fields = Object.entries(JSON.parse(text) as Record<string, unknown>);
  return fields.map(([name, value]) => [name, differing.has(name) ? "" : value]);
}

test.skipIf(serverCommand(etcd) === undefined).each([
  ["only etcd's default for --cors", ["--cors=*"]],
  [
    "many flags",
    [
      ...["--heartbeat-interval=50", "--election-timeout=1500", "--initial-election-tick-advance=false"],
      ...[
        "--snapshot-count=77",
        "--max-wals=3",
        "--max-snapshots=4",
        "--cors=http://b:1,http://a:1",
        "--max-learners=2",
      ],
      ...["--host-whitelist=b,127.0.0.1", "--quota-backend-bytes=-1", "--max-request-bytes=99999", "--pre-vote=false"],
      ...["--feature-gates=LeaseCheckpoint=true", "--auto-compaction-retention=90m", "--corrupt-check-time=2h"],
      ...["--listen-metrics-urls=http://127.0.0.1:0"],
    ],
  ],
])(
  "the log line with the settings equals that of etcd 3.6 at the first and at a later start, with %s",
  async (_what, flags) => {
    const settings: [string, unknown][][][] = [];
    for (const program of [etcd, "quorate"]) {
      const cluster = await ServerCluster.start(scope, { program, members: 1, flags });
      const member = cluster.members[0] as ServerMember;
      const first = startFields(member);
      await cluster.stop();
      member.start();
      await member.ready();
      settings.push([first, startFields(member)]);
      await cluster.stop();
    }
    expect(settings[1]).toEqual(settings[0]);
  },
);
