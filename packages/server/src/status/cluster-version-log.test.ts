import { expect, test } from "vitest";
import { config } from "@quorate/config/testing";
import { ServedMember } from "../testing/served-member.ts";
import { logClusterVersion } from "./cluster-version-log.ts";

test.each([
  [[], "3.7.0", false],
  [["--etcd-version=3.6"], "3.6.0", false],
  [["--etcd-version=3.6"], "3.7.0", true],
  [["--etcd-version=3.7"], "3.6.0", false],
  [["--etcd-version=3.7"], "3.7.0", false],
])("a member with %j in a cluster of %s warns that the flag has no effect: %s", async (flags, version, warns) => {
  const { member } = await ServedMember.start(flags);
  member.stateMachine.membership.setClusterVersion(version);
  const levels = [];
  logClusterVersion(member, config(flags), { log: (level) => levels.push(level) });
  expect(levels).toEqual(warns ? ["info", "warn"] : ["info"]);
});
