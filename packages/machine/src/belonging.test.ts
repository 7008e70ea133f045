import { expect, test } from "vitest";
import { withoutNeighbours } from "./belonging.ts";

test.each(["member", "etcd"])(
  "a machine keeps the cluster of its seed peer, and drops a neighbour of the kind %s",
  (kind) => {
    const at = (url: string, clusterId: bigint) => ({
      kind,
      url,
      members: [],
      ...(kind === "member" ? { handshake: { clusterId, branch: {} } } : { clusterId }),
    });
    const reports = [at("seed", 1n), at("same", 1n), at("neighbour", 2n)];
    const kept = withoutNeighbours([{ peers: ["seed"] }], reports).filter((one) => one.kind === kind);
    expect(kept.map(({ url }) => url)).toEqual(["seed", "same"]);
  },
);
