/**
 * Decides who may join, and who may make the admin calls of `quorate recover`. Both use the peer port, which asks for no user.
 * The members set the conditions, and the flags of the caller grant nothing.
 * `docs/reference/security.md` has the table.
 */
import { ctlAdvice } from "@quorate/api";
import { textOfBytes, utf8Encode } from "@quorate/base";
import type { MemberRecord, StateMachine } from "@quorate/state";
import { type Profile, profileOf } from "@quorate/datadir";
import type { JoinerInfo } from "../../peer-rpc/rejoin-messages.ts";
import type { PeerCaller } from "../../options.ts";
import { labels, removals } from "../../membership/advice.ts";
import {
  checkAdd,
  isReachable,
  type ReconfigurationView,
  voters,
} from "../../membership/2-decision/reconfiguration.ts";

type Published = Pick<MemberRecord, "name" | "peerUrls" | "clientUrls"> & { readonly profile: Profile | undefined };

export interface AdmissionRules {
  readonly hasUsers: boolean;
  /** The members that have published. */
  readonly members: readonly Published[];
  userOf(name: string): "root" | "limited" | "unknown";
}

export function termsOf(stateMachine: StateMachine): AdmissionRules {
  const { auth, membership } = stateMachine;
  const started = membership.list().filter(({ clientUrls }) => clientUrls.length > 0);
  return {
    hasUsers: auth.isEnabled,
    members: started.map((member) => ({ ...member, profile: profileOf(stateMachine, member.id) })),
    userOf: (name) => {
      const denial = auth.checkAdmin({ username: textOfBytes(utf8Encode(name)), authRevision: auth.revision });
      return denial === undefined ? "root" : denial === "permissionDenied" ? "limited" : "unknown";
    },
  };
}

/** Returns why the certificate of the caller is too weak for the rights of a member. */
export function whyDistrusted(terms: AdmissionRules, caller: PeerCaller): string | undefined {
  if (caller.kind !== "client" || !terms.hasUsers) return undefined;
  if (caller.isRevoked) return "this certificate is revoked for the client port";
  const user = terms.userOf(caller.name);
  // etcd does not tell the names in its certificates.
  const isOwner = ({ name, profile }: Published): boolean =>
    profile?.certificateNames?.includes(caller.name) ?? (name === caller.name && user === "unknown");
  if (user === "root" || terms.members.some(isOwner)) return undefined;
  return (
    `users are on, and the certificate of ${JSON.stringify(caller.name)} is from a CA of the clients; use that of ` +
    "root or of a member, or list its name in --peer-cert-allowed-cn of the members"
  );
}

const isLocalUrl = (url: string): boolean => /^(unixs?:|https?:\/\/(127\.|localhost:|\[::1\]))/.test(url);

/**
 * Tells whether a member protects its client port: by certificates, or by offering only that port on a local address. A
 * member with TLS that has not published its setting is assumed to require certificates.
 */
const guardsClientPort = ({ clientUrls, peerUrls, profile }: Published): boolean =>
  (profile?.requiresCertificates ?? clientUrls.some((url) => /^(https|unixs):/.test(url))) ||
  (clientUrls.every(isLocalUrl) && !peerUrls.every(isLocalUrl));

/**
 * Tells whether the cluster admits only known or announced machines. One protected member with etcd's flags is enough,
 * so that an admitted machine cannot open the cluster for others.
 */
const isGuarded = ({ hasUsers, members }: AdmissionRules): boolean =>
  members.some((member) => member.profile?.reserve === undefined && (hasUsers || guardsClientPort(member)));

/**
 * - `announced`: the cluster waits for a machine at these URLs.
 * - `own-urls`, `own-name`: a member that has run has these URLs, or only this name.
 */
export type JoinerMatch = "announced" | "own-urls" | "own-name" | "none";

export function whyNotAdmitted(terms: AdmissionRules, caller: PeerCaller, match: JoinerMatch): string | undefined {
  if (match === "announced") return undefined;
  const isKnown = match === "own-urls" || (match === "own-name" && caller.kind !== "anonymous");
  if (isKnown || !isGuarded(terms)) return whyDistrusted(terms, caller);
  return "the cluster runs with etcd's flags and protects its client port, so it admits only machines that a client has announced";
}

/** @param old the member that the machine replaces. */
export function announcementAdvice(
  view: ReconfigurationView,
  joiner: JoinerInfo,
  old: MemberRecord | undefined,
): string {
  const { endpoint } = view;
  const members = view.members.filter(({ id }) => id !== old?.id);
  // A dead voter under another name would make `member add` fail with "unhealthy cluster".
  const isBlocked =
    checkAdd({ ...view, members, nowMs: Number.POSITIVE_INFINITY }, joiner.isStandby === true) !== undefined;
  const missing = isBlocked ? voters(members).filter(({ id }) => !isReachable(view, id)) : [];
  const leaving = old === undefined ? missing : [old, ...missing];
  const words = [
    joiner.name,
    `--peer-urls=${joiner.peerUrls.join()}`,
    ...(joiner.isStandby === true ? ["--learner"] : []),
  ];
  const addition = ctlAdvice(endpoint === undefined ? [] : [endpoint], "member", "add", ...words);
  const steps = `run ${leaving.length === 0 ? "" : `${removals(view, leaving)}, and then `}${addition} with the rights of root`;
  if (missing.length === 0) return `To announce this machine, ${steps}`;
  return `Missing voters block each addition: ${labels(missing)}. Start them if you can. To announce this machine if they are gone for good, ${steps}`;
}
