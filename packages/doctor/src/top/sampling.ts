/** Asks all members at the same time what their clients do. */
import {
  decodeTrafficResponse,
  encodeTrafficRequest,
  KvError,
  type MemberHealth,
  TrafficMethods,
  type TrafficResponse,
} from "@quorate/api";
import { errorText, hexId } from "@quorate/base";
import { Caller, type CallerOptions, Client, isUnsupported } from "@quorate/client";
import type { Top } from "../finding.ts";
import { sumTraffic } from "./sum.ts";

/** Every member would refuse this user. */
const denials: ReadonlySet<string> = new Set(["permissionDenied", "userEmpty", "userNotFound", "authFailed"]);

export interface SampleOptions {
  readonly durationMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** Returns the sample, or why it is missing. */
async function sampleAt(
  options: CallerOptions,
  id: bigint,
  { durationMs, signal }: SampleOptions,
): Promise<TrafficResponse | string> {
  let caller: Caller | undefined;
  try {
    caller = new Caller({ ...options, followMembers: false });
    // An address can lead to another member, for example that of a proxy.
    const another = `another member answers at ${options.endpoints.join()}`;
    if ((await new Client(caller).status({ signal })).header?.memberId !== id) return another;
    const timeoutMs = durationMs + caller.timeoutMs;
    const request = encodeTrafficRequest({ durationMs });
    const sample = decodeTrafficResponse(
      await caller.call(TrafficMethods.sample, request, "read", { timeoutMs, signal }),
    );
    return sample.header?.memberId === id ? sample : another;
  } catch (error) {
    if (error instanceof KvError && denials.has(error.code)) throw error;
    if (isUnsupported(error)) return "it runs etcd or an earlier release of Quorate, which take no samples";
    return `${options.endpoints.join()}: ${errorText(error)}`;
  } finally {
    await caller?.close();
  }
}

/** The given endpoints count too, because this machine may not reach the advertised URLs. */
async function sampleOf(
  { id, clientUrls }: MemberHealth,
  options: CallerOptions,
  wanted: SampleOptions,
): Promise<TrafficResponse | string> {
  if (clientUrls.length === 0) return "it has not started";
  const advertised = await sampleAt({ ...options, endpoints: clientUrls }, id, wanted);
  if (typeof advertised !== "string") return advertised;
  const others = options.endpoints.filter((endpoint) => !clientUrls.some((url) => url.endsWith(endpoint)));
  const given = await Promise.all(
    others.map((endpoint) => sampleAt({ ...options, endpoints: [endpoint] }, id, wanted)),
  );
  return given.find((result) => typeof result !== "string") ?? advertised;
}

/**
 * @param client lists the members.
 * @param options how to connect to each of them.
 * @throws KvError if the user is not root, and the errors of `client`.
 */
export async function sampleCluster(client: Client, options: CallerOptions, wanted: SampleOptions): Promise<Top> {
  const { members } = await client.clusterStatus({ signal: wanted.signal });
  const results = await Promise.all(
    members.map(async (one) => ({ member: one.name || hexId(one.id), result: await sampleOf(one, options, wanted) })),
  );
  results.sort((a, b) => a.member.localeCompare(b.member, "en", { numeric: true }));
  return {
    durationMs: wanted.durationMs,
    members: results.flatMap(({ member, result }) => (typeof result === "string" ? [] : member)),
    missing: results.flatMap(({ member, result }) => (typeof result === "string" ? { member, reason: result } : [])),
    ...sumTraffic(results.flatMap(({ result }) => (typeof result === "string" ? [] : result))),
  };
}
