/**
 * Replaces the peer URL that a restore without flags has stored.
 *
 * `snapshot restore` with only `--data-dir` makes one member at `http://localhost:2380`, and the operator then starts it
 * with its usual flags. The next member would call that URL, and the cluster would have lost its quorum by adding it.
 * The only member needs nobody's agreement, so it records the URLs of its flags before it serves, as a first start does.
 */
import type { MemberContext } from "../../context.ts";
import type { MembershipChanges } from "../../membership/1-request/changes.ts";
import { defaultPeerUrl } from "./flag-comparison.ts";

export interface StoredUrlFacts {
  readonly isRestored: boolean;
  /** The peer URLs of each member. */
  readonly stored: readonly (readonly string[])[];
  readonly advertised: readonly string[];
}

export const replacesDefaultUrl = ({ isRestored, stored, advertised }: StoredUrlFacts): boolean =>
  isRestored && stored.length === 1 && stored[0]?.join() === defaultPeerUrl && advertised.join() !== defaultPeerUrl;

/** @throws KvError */
export async function recordRestoredUrl(
  { localId, logger, membership, options, storage }: MemberContext,
  changes: Pick<MembershipChanges, "recordUrls">,
): Promise<void> {
  const [first] = storage.stateMachine.extension.lineage.spans;
  const isRestored = first?.term === 1 && (first.mark !== 0 || first.setup !== undefined);
  const advertised = options.advertisePeerUrls;
  const stored = membership.list().map(({ peerUrls }) => peerUrls);
  if (!replacesDefaultUrl({ isRestored, stored, advertised })) return;
  await changes.recordUrls(localId, advertised);
  logger.log("info", "replaced the default peer URL of the restore", { "peer-urls": [...advertised] });
}
