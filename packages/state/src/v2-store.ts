import {
  hexId,
  JsonScanner,
  type MemberId,
  parseHexId,
  runAtOnce,
  type Steps,
  toMemberId,
  utf8Decode,
  utf8Encode,
} from "@quorate/base";
import { goString, type MemberRecord } from "./member-record.ts";
import type { ClusterMembership } from "./membership.ts";

/**
 * The v2 store as JSON. It is in the `data` of a Raft snapshot, and etcd 3.4 and 3.5 read their members from it:
 *
 * ```
 * /0/members/<id>/raftAttributes   {"peerURLs":[…],"isLearner":true}
 * /0/members/<id>/attributes       {"name":…,"clientURLs":[…]}
 * /0/removed_members/<id>          ""
 * /0/version                       3.6.0
 * /1                               user keys of the v2 API, always empty here
 * ```
 */

const noExpiry = "0001-01-01T00:00:00Z";

function node(path: string, value: string, children: string | null): string {
  return (
    `{"Path":${goString(path)},"CreatedIndex":0,"ModifiedIndex":0,"ExpireTime":"${noExpiry}",` +
    `"Value":${goString(value)},"Children":${children ?? "null"}}`
  );
}

const leaf = (path: string, value: string): string => node(path, value, null);

function directory(path: string, children: readonly (readonly [name: string, json: string])[]): string {
  return node(path, "", `{${children.map(([name, json]) => `${goString(name)}:${json}`).join(",")}}`);
}

function memberNode(member: MemberRecord): readonly [string, string] {
  const id = hexId(member.id);
  const path = `/0/members/${id}`;
  const urls = member.peerUrls.map(goString).join(",");
  const raft = `{"peerURLs":[${urls}]${member.isLearner ? ',"isLearner":true' : ""}}`;
  const children: (readonly [string, string])[] = [["raftAttributes", leaf(`${path}/raftAttributes`, raft)]];
  if (member.name !== "" || member.clientUrls.length > 0) {
    const parts: string[] = [];
    if (member.name !== "") parts.push(`"name":${goString(member.name)}`);
    if (member.clientUrls.length > 0) parts.push(`"clientURLs":[${member.clientUrls.map(goString).join(",")}]`);
    children.push(["attributes", leaf(`${path}/attributes`, `{${parts.join(",")}}`)]);
  }
  return [id, directory(path, children)];
}

/** Written without `leaf`, because there can be tens of thousands. */
function removedNode(id: MemberId): string {
  const name = hexId(id);
  return (
    `"${name}":{"Path":"/0/removed_members/${name}","CreatedIndex":0,"ModifiedIndex":0,"ExpireTime":"${noExpiry}",` +
    `"Value":"","Children":null}`
  );
}

/** Encodes a v2 store with the current members. */
export function encodeV2Store(membership: Pick<ClusterMembership, "list" | "removed" | "clusterVersion">): Uint8Array {
  const zero: (readonly [string, string])[] = [["members", directory("/0/members", membership.list().map(memberNode))]];
  const removed = membership.removed();
  if (removed.length > 0) {
    zero.push(["removed_members", node("/0/removed_members", "", `{${removed.map(removedNode).join(",")}}`)]);
  }
  if (membership.clusterVersion !== "") zero.push(["version", leaf("/0/version", membership.clusterVersion)]);
  const root = directory("/", [
    ["0", directory("/0", zero)],
    ["1", directory("/1", [])],
  ]);
  return utf8Encode(`{"Root":${root},"CurrentIndex":0,"CurrentVersion":2}`);
}

/** The members and the cluster version of a v2 store. */
export interface V2Cluster {
  readonly members: readonly MemberRecord[];
  readonly removed: readonly MemberId[];
  readonly clusterVersion: string;
}

type Json = Record<string, unknown>;
const isObject = (value: unknown): value is Json =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function children(value: unknown): Json {
  return isObject(value) && isObject(value["Children"]) ? value["Children"] : {};
}

const valueOf = (value: unknown): string =>
  isObject(value) && typeof value["Value"] === "string" ? value["Value"] : "";

/** Nobody can remove so many members. */
const removedMax = 1_000_000;

/** Limits for a v2 store that comes from the network. */
export interface V2Limits {
  /** Further members are skipped. */
  readonly membersMax: number;
  /** Maximum number of nodes and their fields, without the keys of users. */
  readonly namesMax: number;
  /** Maximum size of a node with a member or the version. */
  readonly nodeBytesMax: number;
}

/** A member must be able to read its own snapshots, which can contain everything that a leader of etcd has accepted. */
const noLimits: V2Limits = {
  membersMax: Number.POSITIVE_INFINITY,
  namesMax: Number.POSITIVE_INFINITY,
  nodeBytesMax: Number.POSITIVE_INFINITY,
};

/** Decodes the members of a v2 store at once. See `decodeV2StoreInParts`. */
export const decodeV2Store = (data: Uint8Array): V2Cluster | undefined => runAtOnce(decodeV2StoreInParts(data));

/**
 * Decodes the members of a v2 store. It can also contain very many keys of users, which are skipped.
 *
 * @returns undefined if `data` is empty or contains no members.
 * @throws SyntaxError if `data` is not JSON, or exceeds a limit.
 */
export function* decodeV2StoreInParts(
  data: Uint8Array,
  { membersMax, namesMax, nodeBytesMax }: V2Limits = noLimits,
): Steps<V2Cluster | undefined> {
  if (data.length === 0) return undefined;
  const json = new JsonScanner(data, namesMax);
  const members: MemberRecord[] = [];
  const removed: MemberId[] = [];
  let clusterVersion = "";
  const parseNode = (node: Uint8Array): unknown => {
    if (node.length > nodeBytesMax) throw new SyntaxError("a node of the v2 store is too large");
    return JSON.parse(utf8Decode(node));
  };
  const visitChildren = (visit: (name: string) => Steps<void> | void): Steps<void> =>
    json.fields((name) => (name === "Children" ? json.fields(visit) : undefined));
  function* visitMember(name: string): Steps<void> {
    const id = parseHexId(name);
    const parts = id === undefined || members.length >= membersMax ? {} : children(parseNode(yield* json.value()));
    if (id !== undefined && parts["raftAttributes"] !== undefined) members.push(toMember(toMemberId(id), parts));
    // Parsing a large one takes milliseconds.
    yield;
  }
  const visitRemoved = (name: string): void => {
    const id = parseHexId(name);
    if (id !== undefined && removed.push(toMemberId(id)) > removedMax)
      throw new SyntaxError("too many removed members");
  };
  function* visitCluster(name: string): Steps<void> {
    if (name === "members") yield* visitChildren(visitMember);
    else if (name === "removed_members") yield* visitChildren(visitRemoved);
    else if (name === "version") clusterVersion = valueOf(parseNode(yield* json.value()));
  }
  yield* json.fields((name) =>
    name === "Root" ? visitChildren((top) => (top === "0" ? visitChildren(visitCluster) : undefined)) : undefined,
  );
  return members.length === 0 ? undefined : { members, removed, clusterVersion };
}

function toMember(id: MemberId, parts: Json): MemberRecord {
  const raft: unknown = JSON.parse(valueOf(parts["raftAttributes"]) || "{}");
  const own: unknown = JSON.parse(valueOf(parts["attributes"]) || "{}");
  return {
    id,
    peerUrls: stringsOf(raft, "peerURLs").sort(),
    isLearner: isObject(raft) && raft["isLearner"] === true,
    name: isObject(own) && typeof own["name"] === "string" ? own["name"] : "",
    clientUrls: stringsOf(own, "clientURLs"),
  };
}

function stringsOf(value: unknown, key: string): string[] {
  const list = isObject(value) ? value[key] : undefined;
  return Array.isArray(list) ? list.filter((item): item is string => typeof item === "string") : [];
}
