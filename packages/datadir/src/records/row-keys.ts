/** The keys of the rows that outlive a member. */
import { hexId, type MemberId } from "@quorate/base";

export const forcedPrefix = "forced:";

/** This row has the index at which a forced start or `quorate recover` has removed a member. */
export const forcedKey = (id: MemberId): string => forcedPrefix + hexId(id);

/** This row marks a replacement from before its removal until after its addition, so that a retry can complete it. */
export const replacingKey = ({ peerUrls }: { readonly peerUrls: readonly string[] }): string =>
  `replacing:${encodeURIComponent(peerUrls.join())}`;

/** This row says that the cluster has removed a member automatically, to replace it. */
export const replacedKey = (id: MemberId): string => `replaced:${hexId(id)}`;
