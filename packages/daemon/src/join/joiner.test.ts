import { Client } from "@quorate/client";
import { BootError } from "@quorate/datadir";
import { afterEach, expect, test, vi } from "vitest";
import { ClusterJoiner } from "./joiner.ts";

afterEach(() => vi.restoreAllMocks());

test("quorate join changes no member while the cluster version is unknown or too new", async () => {
  const endpoints = ["unix://unused"];
  const membership = Object.getPrototypeOf(new Client({ endpoints }).membership);
  vi.spyOn(Client.prototype, "clusterStatus").mockResolvedValue({ members: [] });
  vi.spyOn(membership, "checkPeer").mockResolvedValue(undefined);
  vi.spyOn(membership, "history").mockResolvedValue([]);
  vi.spyOn(membership, "change").mockImplementation(() => expect.unreachable("a change of members"));
  const joiner = new ClusterJoiner({ endpoints }, { config: { name: "m2", initialAdvertisePeerUrls: [] } });
  expect(await joiner.apply({ checkVersion: async () => "unknown" })).toEqual({ waitsFor: "unknown" });
  await expect(joiner.apply({ checkVersion: () => Promise.reject(new BootError("too new")) })).rejects.toThrow(
    "too new",
  );
});
