import { Client } from "@quorate/client";
import { expect } from "vitest";
import { ownBinary, type Program, type Scope, ServerCluster, type ServerMember, waitFor } from "../../support/index.ts";
import { accepted } from "./advice.ts";

export const quickElections: readonly string[] = ["--heartbeat-interval=50", "--election-timeout=500"];

/** Starts m1, m2 and m3 in the zones a, b and c. */
export async function startZones(scope: Scope, flags: readonly string[] = quickElections): Promise<ServerCluster> {
  const cluster = await ServerCluster.create(scope, { program: "quorate", flags });
  for (const [at, member] of cluster.members.entries()) member.flags.push(`--zone=${"abc"[at]}`);
  cluster.startAll();
  await cluster.ready();
  return cluster;
}

export function clientOf(scope: Scope, members: readonly ServerMember[]): Client {
  const client = new Client({ endpoints: members.map(({ clientUrl }) => clientUrl), timeoutMs: 10_000 });
  scope.defer(() => client.close());
  return client;
}

/** Starts `quoratectl` with the words of `line`, and does not wait. */
export const spawnCtl = (scope: Scope, endpoint: string, line: string): Program =>
  scope.spawn({
    name: "quoratectl",
    command: ownBinary("quoratectl"),
    args: ["--endpoints", endpoint, ...line.split(" ")],
  });

export async function succeeds(tool: Program): Promise<void> {
  expect((await tool.waitForExit(60_000)).code, tool.output).toBe(0);
}

/** Waits until a member reports exactly these healthy members, such as `m1 m2 m4:learner`. */
export async function expectMembers(at: ServerMember, expected: string): Promise<void> {
  const read = async (): Promise<boolean> => {
    const { members, operation } = JSON.parse(await accepted(at, "member status -w json")) as {
      operation?: string;
      members: Record<string, string>[];
    };
    const found = members.map(({ name, role, state, half }) =>
      [name, role, state, half].filter((word) => word && !/^(voter|healthy|crash-looping)$/.test(word)).join(":"),
    );
    expect([found.sort().join(" "), operation]).toEqual([expected, undefined]);
    return true;
  };
  await waitFor(`the members ${expected}`, read, { timeoutMs: 40_000 });
}
