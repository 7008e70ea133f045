import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { createGeneration } from "./certificates.ts";
import { ClientTrust, toldTrustOf } from "./client-trust.ts";
import { clientCredentials } from "./credentials.ts";
import { type ClusterKey, withRevocation } from "./key-file.ts";
import { certificateRevocation, userRevocation } from "./revocations.ts";

const [first, second, other] = await Promise.all([1, 2, 1].map((number) => createGeneration(number)));
const issued = async (key: ClusterKey, user: string) => new X509Certificate((await clientCredentials(key, user)).cert);
const acceptance = (trust: ClientTrust, ...all: X509Certificate[]) => all.map((one) => !trust.refusalOf(one));
const newTrust = () => new ClientTrust(() => [first, second].map(({ clients }) => clients.certificate));

test("a proxy refuses what a member revokes, also after an answer of a member with an older key", async () => {
  const [revoked, neighbour, single] = await Promise.all(["node:a", "node:b", ""].map((user) => issued([first], user)));
  const key = withRevocation(withRevocation([first], userRevocation("node:a")), certificateRevocation(single));
  const trust = newTrust();
  expect([[first], key, key, [first]].map((one) => trust.learn(toldTrustOf(one)))).toEqual([true, true, false, false]);
  expect(acceptance(trust, revoked, single)).toEqual([false, false]);
  const [renewed, ofOtherCa] = [await issued(key, "node:a"), await issued([other], "node:a")];
  expect(acceptance(trust, neighbour, renewed, ofOtherCa)).toEqual([true, true, true]);
  expect(JSON.stringify(toldTrustOf(key))).not.toContain("node:a");
});

test("a proxy refuses a dropped generation, also if it starts after the drop", async () => {
  const both = [await issued([first], "app"), await issued([second], "app")];
  const [running, restarted] = [newTrust(), newTrust()];
  running.learn(toldTrustOf([second, first]));
  expect(acceptance(running, ...both)).toEqual([true, true]);
  for (const trust of [running, restarted]) {
    expect(trust.learn(toldTrustOf([second]))).toBe(true);
    expect(acceptance(trust, ...both)).toEqual([false, true]);
  }
  running.learn(toldTrustOf([second, first]));
  expect(acceptance(running, ...both)).toEqual([false, true]);
});

test("a proxy refuses nothing for members without a cluster key", async () => {
  const trust = newTrust();
  expect(trust.learn({ cas: [], revocations: [] })).toBe(false);
  expect(acceptance(trust, await issued([first], "app"))).toEqual([true]);
});
