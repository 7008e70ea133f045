import {
  answered,
  type RpcResult,
  noResponse,
  type ClusterId,
  errorText,
  hexId,
  type Logger,
  type MemberId,
  type Scheduler,
  toClusterId,
  rpcFailureText,
} from "@quorate/base";
import type { HttpAnswer } from "../dialing/dialer.ts";
import {
  clusterIdHeader,
  featuresHeader,
  headerOf,
  minClusterVersion,
  parsePaddedId,
  raftTo,
  senderNotFound,
  serverFrom,
  serverVersion,
} from "../headers.ts";
import { minClusterVersionText } from "../version.ts";
import { askAt, type AskOptions, type HttpQuestion } from "./ask.ts";
import { parseMembers, type PeerMember } from "./members-json.ts";
import { raceUrls, secondAnswerMs } from "./url-race.ts";

export interface QueryOptions extends AskOptions {
  readonly logger: Logger;
}

/** A cluster and its members. */
export interface PeerCluster {
  readonly clusterId: ClusterId;
  readonly members: readonly PeerMember[];
}

/** The versions that a member reports. `cluster` is `not_decided` until the cluster has a version. */
export interface PeerVersions {
  readonly server: string;
  readonly cluster: string;
  /** Since etcd 3.6. */
  readonly storage?: string;
  /** Absent if the server announces no features, like etcd. */
  readonly features?: readonly string[];
}

/** The response to a query. */
export interface QueryAnswer {
  readonly status: number;
  readonly body: string;
}

/** Requests the members from the member at `peerUrls`. */
export async function fetchMembers(
  peerUrls: readonly string[],
  options: QueryOptions & { readonly scheduler: Scheduler },
): Promise<RpcResult<PeerCluster>> {
  const read = async ({ headers, bytes }: HttpAnswer): Promise<PeerCluster> => {
    const clusterId = parsePaddedId(headerOf(headers, clusterIdHeader) ?? "");
    if (clusterId === undefined) throw new Error("the response has no cluster ID");
    return {
      clusterId: toClusterId(clusterId),
      members: await options.scheduler.peers.run(parseMembers(bytes)),
    };
  };
  return await firstOf(peerUrls, "/members", options, { answerBytesMax: listBytesMax }, read);
}

/** Requests the versions from the member at `peerUrls`. */
export async function fetchVersions(
  peerUrls: readonly string[],
  options: QueryOptions,
): Promise<RpcResult<PeerVersions>> {
  return await firstOf(peerUrls, "/version", options, {}, (answer) => {
    const fields = JSON.parse(answer.body) as Partial<Record<string, unknown>> | null;
    const text = (name: string): string => (typeof fields?.[name] === "string" ? fields[name] : "");
    const storage = text("storage");
    const features = headerOf(answer.headers, featuresHeader)?.split(",");
    return {
      server: text("etcdserver"),
      cluster: text("etcdcluster"),
      ...(storage === "" ? {} : { storage }),
      ...(features === undefined ? {} : { features }),
    };
  });
}

/** Requests whether a downgrade is in progress. etcd 3.4 has no valid response. */
export async function fetchDowngradeEnabled(
  peerUrls: readonly string[],
  options: QueryOptions,
): Promise<RpcResult<boolean>> {
  return await firstOf(peerUrls, "/downgrade/enabled", options, {}, (answer) => {
    const text = answer.body.trim();
    if (text !== "true" && text !== "false") throw new Error(`unexpected answer ${JSON.stringify(text.slice(0, 80))}`);
    return text === "true";
  });
}

/**
 * Requests that the leader at `peerUrls` promotes a learner.
 *
 * @param authorization the token of the client.
 * @returns the first response that is not a server error, or else the last one. Undefined if there was none.
 */
export async function postPromote(
  peerUrls: readonly string[],
  id: MemberId,
  options: QueryOptions & { readonly authorization?: string },
): Promise<QueryAnswer | undefined> {
  const headers: Record<string, string> = {};
  if (options.authorization !== undefined) headers["Authorization"] = options.authorization;
  const question = { method: "POST", path: `/members/promote/${id}`, headers, answerBytesMax: listBytesMax };
  const result = await askWithoutHedging(peerUrls, question, options);
  return result.kind === "answer" ? result.value : undefined;
}

/** Requests the hash of the keys up to `revision` from the member at `peerUrls`. 0 means all keys. */
export async function fetchHashKv(
  peerUrls: readonly string[],
  clusterId: ClusterId,
  revision: number,
  options: QueryOptions,
): Promise<RpcResult<QueryAnswer>> {
  const headers = { "Content-Type": "application/json", [clusterIdHeader]: hexId(clusterId) };
  const body = Buffer.from(JSON.stringify({ revision }));
  return await askWithoutHedging(peerUrls, { path: "/members/hashkv", headers, body }, options);
}

/** The identity of a process at a peer URL. */
export interface PeerIdentity {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /** The version of the requesting member. */
  readonly serverVersion: string;
}

/**
 * Tells whether a process already runs as the member `memberId`. The process only writes one line to its log.
 *
 * The responses of the peer protocol do not contain the ID of the member. But each member knows all other members as
 * peers, and not itself. So if it gets a stream request with its own ID as the sender, it responds that the sender is
 * unknown. Any other member knows the sender, and refuses the stream because the request names another receiver.
 */
export async function findRunning(
  peerUrls: readonly string[],
  { memberId, clusterId, serverVersion: version }: PeerIdentity,
  options: QueryOptions,
): Promise<RpcResult<boolean>> {
  const headers = {
    [serverFrom]: hexId(memberId),
    [serverVersion]: version,
    [minClusterVersion]: minClusterVersionText,
    [clusterIdHeader]: hexId(clusterId),
    [raftTo]: "0",
  };
  const path = `/raft/stream/message/${hexId(memberId)}`;
  const isItself = ({ status, body, headers: theirs }: HttpAnswer): boolean =>
    status === 404 && headerOf(theirs, clusterIdHeader) === hexId(clusterId) && body.trimEnd() === senderNotFound;
  let hasOther = false;
  const send = async (url: string, timeoutMs: number): Promise<RpcResult<boolean>> => {
    const found = await readAt(url, { path, headers }, { ...options, timeoutMs }, isItself);
    if (found.kind !== "answer" || found.value) return found;
    // Another server at this URL does not rule out that the member runs at a silent one.
    hasOther = true;
    return { kind: "closed" };
  };
  const result = await raceUrls(peerUrls, { timeoutMs: options.timeoutMs, send });
  return result.kind === "closed" && hasOther ? answered(false) : result;
}

/** The longest list of members. It has room for 30 members with the longest permitted URLs and names. */
const listBytesMax = 1024 * 1024;

/** Throws if it does not accept the response. */
type ReadAnswer<T> = (answer: HttpAnswer) => T | Promise<T>;

async function readAt<T>(
  url: string,
  question: HttpQuestion,
  options: QueryOptions,
  read: ReadAnswer<T>,
): Promise<RpcResult<T>> {
  const result = await askAt(url, question, options);
  try {
    return result.kind === "answer" ? answered(await read(result.value)) : result;
  } catch (cause) {
    return noResponse(errorText(cause), true);
  }
}

/** Returns the first response that `read` accepts. */
async function firstOf<T>(
  urls: readonly string[],
  path: string,
  options: QueryOptions,
  request: Omit<HttpQuestion, "path">,
  read: ReadAnswer<T>,
): Promise<RpcResult<T>> {
  const result = await raceUrls(urls, {
    timeoutMs: options.timeoutMs,
    send: (url, timeoutMs) => readAt(url, { ...request, path }, { ...options, timeoutMs }, read),
  });
  if (result.kind === "answer") return result;
  const fields = { address: urls.map((url) => `${url}${path}`).join(), error: rpcFailureText(result) };
  options.logger.log("warn", "failed to get an answer from a peer URL", fields);
  return result;
}

/**
 * Sends a request that must not run twice at the same time: a second promotion is refused, and a hash reads the whole
 * database. So a cheap request finds a URL that works. After a server error, the other URLs are tried.
 */
async function askWithoutHedging(
  urls: readonly string[],
  question: HttpQuestion,
  options: QueryOptions,
): Promise<RpcResult<QueryAnswer>> {
  const endMs = performance.now() + options.timeoutMs;
  const leftMs = (): number => Math.max(1, Math.ceil(endMs - performance.now()));
  const ask = (url: string): Promise<RpcResult<QueryAnswer>> =>
    firstOf([url], question.path, { ...options, timeoutMs: leftMs() }, question, ({ status, body }) => ({
      status,
      body,
    }));
  if (urls.length === 1) return await ask(urls.join());
  const unasked = new Set(urls);
  let last: RpcResult<QueryAnswer> | undefined;
  for (;;) {
    const found = await raceUrls([...unasked], {
      timeoutMs: last === undefined ? leftMs() : Math.min(leftMs(), secondAnswerMs),
      send: (url, timeoutMs) => readAt(url, { path: "/version" }, { ...options, timeoutMs }, () => url),
    });
    if (found.kind !== "answer") return last ?? found;
    unasked.delete(found.value);
    const result = await ask(found.value);
    if (result.kind === "answer" && result.value.status < 500) return result;
    if (result.kind === "answer" || last === undefined) last = result;
  }
}
