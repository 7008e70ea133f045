import { MemoryCluster } from "@quorate/member/testing";
import { expect, test } from "vitest";
import { checkNoDuplicateMember } from "./duplicate-member-check.ts";
import { checkNameIsFree } from "./taken-name.ts";

test.each([
  ["keeps its name", "m1", "m1", ["m2"]],
  ["takes a free name", "m4", "m1", ["m2"]],
  ["has shared its name before", "default", "default", ["default"]],
  ["is new, and has the name of the member that it replaces", "m2", "", ["m2"]],
])("a member starts if it %s", (_, name, storedName, otherNames) => {
  expect(() => checkNameIsFree(name, storedName, otherNames)).not.toThrow();
});

test("a restart with the name of another member is refused, and one with the advised name goes on", async () => {
  const cluster = await MemoryCluster.start(3);
  await cluster.clock.advance(2000);
  cluster.kill("m1");
  const { options, storage } = await cluster.boot("m1");
  const closed = async () => ({ kind: "closed" });
  const ports = { clock: cluster.clock, peerRpc: { members: closed, runsAs: closed } };
  const start = (name: string) => cluster.settle(checkNoDuplicateMember({ ...options, name }, ports, storage));
  await expect(start("m2")).rejects.toThrow("--name m2 is the name of another member; start with --name m1,");
  await expect(start("m1")).resolves.toBeUndefined();
});
