import { expect, test } from "vitest";
import { versionJsonOf } from "./version-json.ts";

test.each([
  ["", "3.6.0", "not_decided"],
  ["3.0.0", "3.6.0", "3.0.0"],
  ["3.4.0", "3.4.0", "3.4.0"],
  ["3.6.0", "3.6.0", "3.6.0"],
])("with the stored cluster version '%s', /version tells clients %s, and peers %s", (clusterVersion, ...expected) => {
  const stateMachine = { membership: { clusterVersion }, appliedState: { knownStorageVersion: "" } };
  const told = ["client", "peer"].map((reader) =>
    JSON.parse(versionJsonOf({ version: "3.6.14", stateMachine }, reader)),
  );
  expect(told).toEqual(expected.map((etcdcluster) => ({ etcdserver: "3.6.14", etcdcluster, storage: "unknown" })));
});
