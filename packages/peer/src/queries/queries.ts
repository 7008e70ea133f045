import {
  answered,
  type Asked,
  brokenOff,
  type ClusterId,
  errorText,
  hexId,
  type Logger,
  type MemberId,
  type Scheduler,
  toClusterId,
  type Unanswered,
  whyUnanswered,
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
import { askAt, type AskOptions, type HttpQuestion, mostInformative } from "./ask.ts";
import { parseMembers, type PeerMember } from "./members-json.ts";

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
  /** True for a server without features that sends `Keep-Alive`, as Node does. Go never sends it. */
  readonly isFromNode?: boolean;
}

/** The response to a query. */
export interface QueryAnswer {
  readonly status: number;
  readonly body: string;
}

/** Requests the members from each of `peerUrls`, in ascending order, until one responds. */
export async function fetchMembers(
  peerUrls: readonly string[],
  options: QueryOptions & { readonly scheduler: Scheduler },
): Promise<Asked<PeerCluster>> {
  const read = async ({ headers, bytes }: HttpAnswer): Promise<PeerCluster> => {
    const clusterId = parsePaddedId(headerOf(headers, clusterIdHeader) ?? "");
    if (clusterId === undefined) throw new Error("the response has no cluster ID");
    return {
      clusterId: toClusterId(clusterId),
      members: await options.scheduler.peers.run(parseMembers(bytes)),
    };
  };
  return await firstOf([...peerUrls].sort(), "/members", options, { answerBytesMax: listBytesMax }, read);
}

/** Requests the versions from the member at `peerUrls`. */
export async function fetchVersions(peerUrls: readonly string[], options: QueryOptions): Promise<Asked<PeerVersions>> {
  return await firstOf(peerUrls, "/version", options, { headers: { Connection: "keep-alive" } }, (answer) => {
    const fields = JSON.parse(answer.body) as Partial<Record<string, unknown>> | null;
    const text = (name: string): string => (typeof fields?.[name] === "string" ? fields[name] : "");
    const storage = text("storage");
    const features = headerOf(answer.headers, featuresHeader)?.split(",");
    return {
      server: text("etcdserver"),
      cluster: text("etcdcluster"),
      ...(storage === "" ? {} : { storage }),
      ...(features === undefined ? {} : { features }),
      ...(headerOf(answer.headers, "keep-alive") === undefined || features !== undefined ? {} : { isFromNode: true }),
    };
  });
}

/** Requests whether a downgrade is in progress. etcd 3.4 has no valid response. */
export async function fetchDowngradeEnabled(
  peerUrls: readonly string[],
  options: QueryOptions,
): Promise<Asked<boolean>> {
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
  let last: QueryAnswer | undefined;
  await firstOf(
    peerUrls,
    `/members/promote/${id}`,
    options,
    { method: "POST", headers, answerBytesMax: listBytesMax },
    (answer) => {
      last = { status: answer.status, body: answer.body };
      if (answer.status >= 500) throw new Error(`status ${answer.status}: ${answer.body.trim()}`);
      return last;
    },
  );
  return last;
}

/** Requests the hash of the keys up to `revision` from the member at `peerUrls`. 0 means all keys. */
export async function fetchHashKv(
  peerUrls: readonly string[],
  clusterId: ClusterId,
  revision: number,
  options: QueryOptions,
): Promise<Asked<QueryAnswer>> {
  const headers = { "Content-Type": "application/json", [clusterIdHeader]: hexId(clusterId) };
  const body = Buffer.from(JSON.stringify({ revision }));
  return await firstOf(peerUrls, "/members/hashkv", options, { headers, body }, ({ status, body }) => ({
    status,
    body,
  }));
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
): Promise<Asked<boolean>> {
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
  const results = await Promise.all(peerUrls.map((url) => firstOf([url], path, options, { headers }, isItself)));
  const telling = results.filter((result) => (result.kind === "answer" ? result.value : result.kind === "unknown"));
  return mostInformative(telling.length > 0 ? telling : results);
}

/** The longest list of members. It has room for 30 members with the longest permitted URLs and names. */
const listBytesMax = 1024 * 1024;

/** Returns the first response that `read` accepts, from one URL after the other. */
async function firstOf<T>(
  urls: readonly string[],
  path: string,
  options: QueryOptions,
  request: Omit<HttpQuestion, "path">,
  read: (answer: HttpAnswer) => T | Promise<T>,
): Promise<Asked<T>> {
  const failures: Unanswered[] = [];
  for (const url of urls) {
    let result = await askAt(url, { ...request, path }, options);
    if (result.kind === "answer") {
      try {
        return answered(await read(result.value));
      } catch (cause) {
        result = brokenOff(errorText(cause), true);
      }
    }
    failures.push(result);
    const fields = { address: `${url}${path}`, error: whyUnanswered(result) };
    options.logger.log("warn", "failed to get an answer from a peer URL", fields);
  }
  return mostInformative(failures);
}
