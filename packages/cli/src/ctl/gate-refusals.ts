/**
 * Decides which members refuse the operator's call at the operator's own endpoints.
 *
 * Suppose that m1 was restarted with a wrong CA for clients. It still votes, and its leader calls it healthy. If it
 * counted, a script would restart m2 and m3 with the same setting, and no client could connect to any member.
 *
 * An endpoint that refuses does not tell its member, so the addresses must show it. An endpoint that fits several
 * members or none, such as a load balancer, counts against no member.
 */
import type { MemberHealth } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import { type Endpoint, type RollCall, validEndpoints } from "@quorate/client";

/** What an endpoint has done with one read. `no-user`: the member has found no user in the call. */
export type EndpointReply =
  | { readonly endpoint: Endpoint; readonly kind: "served" | "unknown" }
  | { readonly endpoint: Endpoint; readonly kind: "refused" | "no-user"; readonly cause: string };

export interface RefusalFacts extends RollCall {
  readonly replies: readonly EndpointReply[];
  /** The IP addresses of host names. A name without an entry equals only itself. */
  readonly addresses: ReadonlyMap<string, readonly string[]>;
}

function memberAt(endpoint: Endpoint, { status, presence, addresses }: RefusalFacts): MemberHealth | undefined {
  const namesOf = ({ host }: Endpoint): string[] => [host.toLowerCase(), ...(addresses.get(host) ?? [])];
  const isOnHost = (other: Endpoint): boolean => namesOf(other).some((name) => namesOf(endpoint).includes(name));
  const advertising = status.members.filter(({ clientUrls }) =>
    validEndpoints(clientUrls).some((url) => isOnHost(url) && url.port === endpoint.port),
  );
  if (advertising.length > 0) return advertising.length === 1 ? advertising[0] : undefined;
  // A member that listens only on loopback may advertise that too. Then only its peer URL shows its machine.
  const [only, other] = status.members.filter((row) =>
    validEndpoints([...row.clientUrls, ...row.peerUrls]).some(isOnHost),
  );
  // If the member serves this client at another port, the endpoint may belong to another program.
  return only === undefined || other !== undefined || presence.get(only.id)?.kind === "serves" ? undefined : only;
}

/** Returns the end of a sentence for each member that refuses the call at all of its endpoints. */
export function refusalsOf(facts: RefusalFacts): Map<MemberId, string> {
  // An operator without a user gets the same answer from all members, which says nothing against one of them.
  const hasUser = facts.replies.some(({ kind }) => kind === "served");
  const causeOf = (reply: EndpointReply): string | undefined =>
    reply.kind === "refused" || (reply.kind === "no-user" && hasUser) ? reply.cause : undefined;
  const refusals = new Map<MemberId, string>();
  for (const [member, replies] of Map.groupBy(facts.replies, ({ endpoint }) => memberAt(endpoint, facts))) {
    const [first] = replies;
    if (member === undefined || first === undefined || replies.some((one) => causeOf(one) === undefined)) continue;
    refusals.set(member.id, `refuses this client at ${first.endpoint.text} (${causeOf(first)})`);
  }
  return refusals;
}
