/** Asks all members at the same time what their clients do. */
import { decodeTrafficResponse, encodeTrafficRequest, TrafficMethods, type TrafficResponse } from "@quorate/api";
import { hexId } from "@quorate/base";
import { type CallerOptions, type Client, findUsableUrls } from "@quorate/client";
import { askMember, type MemberRequest } from "../each-member.ts";
import type { Top } from "../finding.ts";
import { sumTraffic } from "./sum.ts";

export interface SampleOptions {
  readonly durationMs: number;
  readonly signal?: AbortSignal | undefined;
}

const sampleRequest = ({ durationMs, signal }: SampleOptions): MemberRequest<TrafficResponse> => ({
  signal,
  unsupported: "it runs etcd, which takes no samples",
  send: async (caller) => {
    const options = { timeoutMs: durationMs + caller.timeoutMs, signal };
    return decodeTrafficResponse(
      await caller.call(TrafficMethods.sample, encodeTrafficRequest({ durationMs }), "read", options),
    );
  },
});

/**
 * @param client lists the members.
 * @param options how to connect to each of them.
 * @throws KvError if the user is not root, and the errors of `client`.
 */
export async function sampleCluster(client: Client, options: CallerOptions, wanted: SampleOptions): Promise<Top> {
  const { members } = await client.clusterStatus({ signal: wanted.signal });
  const ownUrls = await findUsableUrls({ ...options, endpoints: client.endpoints }, members);
  const results = await Promise.all(
    members.map(async (one) => ({
      member: one.name || hexId(one.id),
      result: await askMember(one, ownUrls, options, sampleRequest(wanted)),
    })),
  );
  results.sort((a, b) => a.member.localeCompare(b.member, "en", { numeric: true }));
  return {
    durationMs: wanted.durationMs,
    members: results.flatMap(({ member, result }) => (typeof result === "string" ? [] : member)),
    missing: results.flatMap(({ member, result }) => (typeof result === "string" ? { member, reason: result } : [])),
    ...sumTraffic(results.flatMap(({ result }) => (typeof result === "string" ? [] : result))),
  };
}
