import {
  type ClusterId,
  errorText,
  hexId,
  type Logger,
  type MemberId,
  type Scheduler,
  toClusterId,
} from "@quorate/base";
import { Dialer, type DialSettings, type HttpAnswer } from "../dialing/dialer.ts";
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
import { type PeerMember, parseMembers } from "./members-json.ts";
import { minClusterVersionText } from "../version.ts";

export interface QueryOptions extends DialSettings {
  /** The time limit for each URL, from the start of the connection to the end of the response. */
  readonly timeoutMs: number;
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

/**
 * Requests the members from each of `peerUrls`, in ascending order, until one responds.
 *
 * @throws Error if none responds.
 */
export async function fetchMembers(
  peerUrls: readonly string[],
  options: QueryOptions & { readonly scheduler: Scheduler },
): Promise<PeerCluster> {
  const read = async ({ headers, bytes }: HttpAnswer): Promise<PeerCluster> => {
    const clusterId = parsePaddedId(headerOf(headers, clusterIdHeader) ?? "");
    if (clusterId === undefined) throw new Error("the response has no cluster ID");
    return {
      clusterId: toClusterId(clusterId),
      members: await options.scheduler.peers.run(parseMembers(bytes)),
    };
  };
  const found = await firstOf([...peerUrls].sort(), "/members", options, { answerBytesMax: listBytesMax }, read);
  if (found === undefined) throw new Error("could not retrieve cluster information from the given URLs");
  return found;
}

/** Requests the versions from the member at `peerUrls`. Undefined if there is no valid response. */
export async function fetchVersions(
  peerUrls: readonly string[],
  options: QueryOptions,
): Promise<PeerVersions | undefined> {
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

/** Requests the versions from the member at one URL. */
export async function fetchVersion(peerUrl: string, options: QueryOptions): Promise<PeerVersions | undefined> {
  return await fetchVersions([peerUrl], options);
}

/** Requests whether a downgrade is in progress. Undefined if there is no valid response, for example from etcd 3.4. */
export async function fetchDowngradeEnabled(
  peerUrls: readonly string[],
  options: QueryOptions,
): Promise<boolean | undefined> {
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
): Promise<QueryAnswer | undefined> {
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
 * Finds a process that already runs as the member `memberId`. The process only writes one line to its log.
 *
 * The responses of the peer protocol do not contain the ID of the member. But each member knows all other members as
 * peers, and not itself. So if it gets a stream request with its own ID as the sender, it responds that the sender is
 * unknown. Any other member knows the sender, and refuses the stream because the request names another receiver.
 *
 * @returns the URL of the process. Undefined if there is none.
 */
export async function findRunning(
  peerUrls: readonly string[],
  { memberId, clusterId, serverVersion: version }: PeerIdentity,
  options: QueryOptions,
): Promise<string | undefined> {
  const headers = {
    [serverFrom]: hexId(memberId),
    [serverVersion]: version,
    [minClusterVersion]: minClusterVersionText,
    [clusterIdHeader]: hexId(clusterId),
    [raftTo]: "0",
  };
  const path = `/raft/stream/message/${hexId(memberId)}`;
  const found = peerUrls.map(async (url) => {
    const isFound = await firstOf([url], path, options, { headers }, ({ status, body, headers: answered }) => {
      const sameCluster = headerOf(answered, clusterIdHeader) === hexId(clusterId);
      return status === 404 && sameCluster && body.trimEnd() === senderNotFound;
    });
    return isFound === true ? url : undefined;
  });
  return (await Promise.all(found)).find((url) => url !== undefined);
}

/** The longest list of members. It has room for 30 members with the longest permitted URLs and names. */
const listBytesMax = 1024 * 1024;

interface QueryRequest {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly answerBytesMax?: number;
}

/** Returns the first response that `read` accepts, from one URL after the other. */
async function firstOf<T>(
  urls: readonly string[],
  path: string,
  options: QueryOptions,
  request: QueryRequest,
  read: (answer: HttpAnswer) => T | Promise<T>,
): Promise<T | undefined> {
  const { timeoutMs, tls, localAddress, portFor, logger } = options;
  const dialer = new Dialer({ dialTimeoutMs: timeoutMs, tls, localAddress, portFor });
  try {
    for (const url of urls) {
      try {
        const { method = "GET", ...rest } = request;
        const answer = await dialer.exchange(url, method, path, { ...rest, timeoutMs, repeatable: method === "GET" });
        return await read(answer);
      } catch (cause) {
        logger.log("warn", "failed to get an answer from a peer URL", {
          address: `${url}${path}`,
          error: errorText(cause),
        });
      }
    }
    return undefined;
  } finally {
    dialer.close();
  }
}
