import { randomUUID } from "node:crypto";
import { hexId, parseHexId } from "@quorate/base";
import type { PeerHost } from "./host.ts";
import { isCompatible, minClusterVersionText, parseServerVersion, versionOfHeader } from "./version.ts";

/** Names of headers. In requests, Node returns them in lower case. */
export const serverFrom = "X-Server-From";
export const serverVersion = "X-Server-Version";
export const minClusterVersion = "X-Min-Cluster-Version";
export const clusterIdHeader = "X-Etcd-Cluster-ID";
export const raftTo = "X-Raft-To";
export const peerUrlsHeader = "X-PeerURLs";
/** A random text for each process. Only Quorate uses this header. */
export const processHeader = "X-Quorate-Process";
/** The features of a member, separated by commas, in the response to `/version`. Only Quorate uses this header. */
export const featuresHeader = "X-Quorate-Features";

/** Names the process that sends Raft messages, on posts and on the responses that are streams. Only Quorate uses it. */
export const runIdHeader = "X-Quorate-Badge";

/** Texts for status 412. Both sides compare them. */
export const incompatibleVersion = "incompatible version";
export const clusterIdMismatch = "cluster ID mismatch";
export const toFieldMismatch = "to field mismatch";
/** The text for status 404 if a stream is requested by a member that is not a known peer. */
export const senderNotFound = "error sender not found";

/**
 * The headers of a response, or `headersDistinct` of a request. Only `headersDistinct` keeps repeated headers apart.
 */
export type HeaderFields = Readonly<Record<string, string | string[] | undefined>>;

/** Returns the first value of a header. Undefined if it is absent. */
export function headerOf(headers: HeaderFields, name: string): string | undefined {
  const value = headers[name.toLowerCase()];
  return Array.isArray(value) ? value[0] : value;
}

/** Parses an ID in a header or path. Ignores leading zeros. */
export function parsePaddedId(text: string): bigint | undefined {
  return parseHexId(text.replace(/^0+(?=.)/, ""));
}

const thisProcess = randomUUID();

export const runIdHeaders = ({ runId }: PeerHost): Record<string, string> =>
  runId === undefined ? {} : { [runIdHeader]: runId };

/** Returns the headers that identify a member in each request to a peer. */
export function identityHeaders(host: PeerHost): Record<string, string> {
  return {
    [serverFrom]: hexId(host.memberId),
    [serverVersion]: host.serverVersion,
    [minClusterVersion]: minClusterVersionText,
    [clusterIdHeader]: hexId(host.clusterId),
    [peerUrlsHeader]: host.peerUrls().join(","),
    [processHeader]: thisProcess,
    ...runIdHeaders(host),
  };
}

/**
 * Checks that the versions of both members are compatible, and that they belong to the same cluster.
 *
 * @returns the text for status 412. Undefined if the request is accepted.
 */
export function headerRefusal(headers: HeaderFields, host: PeerHost): string | undefined {
  const remote = versionOfHeader(headerOf(headers, serverVersion));
  const remoteMin = versionOfHeader(headerOf(headers, minClusterVersion));
  const local = parseServerVersion(host.serverVersion);
  if (local === undefined || !isCompatible(remote, remoteMin, local)) return incompatibleVersion;
  return headerOf(headers, clusterIdHeader) === hexId(host.clusterId) ? undefined : clusterIdMismatch;
}
