import { expect, test } from "vitest";
import { withoutNeighbours } from "./belonging.ts";

test.each(["member", "foreign"])(
  "a machine keeps the cluster of its contact, and drops a neighbour of the kind %s",
  (kind) => {
    const at = (url: string, clusterId: bigint) => ({
      kind,
      url,
      members: [],
      ...(kind === "member" ? { handshake: { clusterId, branch: {} } } : { clusterId }),
    });
    const reports = [at("contact", 1n), at("same", 1n), at("neighbour", 2n)];
    const kept = withoutNeighbours([{ peers: ["contact"] }], reports).filter((one) => one.kind === kind);
    expect(kept.map(({ url }) => url)).toEqual(["contact", "same"]);
  },
);
