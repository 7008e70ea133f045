import { type Entry, EntryType } from "@quorate/raft";
import { parseRaftRequest, RequestKind } from "@quorate/state";

/** The requests that members write by themselves. */
const ownKinds: ReadonlySet<number> = new Set([
  RequestKind.none,
  RequestKind.v2,
  RequestKind.range,
  RequestKind.clusterVersionSet,
  RequestKind.clusterMemberAttrSet,
]);

/** Tells whether an entry may be the write of a client. */
export const isClientEntry = ({ type, data }: Entry): boolean =>
  type === EntryType.normal && !ownKinds.has(parseRaftRequest(data).kind);
