/** The keys of the rows that outlive a member. */
import { hexId, type MemberId } from "@quorate/base";

export const forcedPrefix = "forced:";

/** This row has the index at which a forced start or `quorate recover` has removed a member. */
export const forcedKey = (id: MemberId): string => forcedPrefix + hexId(id);

/** This row exists from before the removal until after the addition, so that the next request completes a replacement. */
export const replacingKey = ({ peerUrls }: { readonly peerUrls: readonly string[] }): string =>
  `replacing:${encodeURIComponent(peerUrls.join())}`;

/** This row says that the cluster has removed a member by itself, for a successor. */
export const replacedKey = (id: MemberId): string => `replaced:${hexId(id)}`;
