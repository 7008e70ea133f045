/** Checks that the members reach a machine that wants to join, before anything is changed for it. */
import { KvError, memberText } from "@quorate/api";
import type { MemberContext } from "../context.ts";
import { Fields, toJson } from "../../asking/card.ts";
import { badUrls, toError } from "./change-refusals.ts";
import { checkedPeerUrls } from "../../records/member-data.ts";
import { reachMs, whyUnreachable } from "../../asking/reach.ts";

/** The refusal of a join. @param failures each begins with the member that has tried. */
export function unreachable(failures: readonly string[]): KvError {
  const advice =
    "Nothing was changed. Check --initial-advertise-peer-urls, --listen-peer-urls, the peer certificates and the firewall.";
  return new KvError("changeRefused", {
    reason: "PEER_URL_UNREACHABLE",
    explanation: `${failures.join(". ")}. ${advice}`,
  });
}

/** Lets this member and all connected ones call the machine. Members of etcd cannot. @throws KvError */
export async function checkPeer(context: MemberContext, given: readonly string[], token: string): Promise<void> {
  const { clusterId, directory, link, localId, membership } = context;
  const urls = checkedPeerUrls(given);
  if (urls === undefined) throw toError(badUrls(given));
  const callers = membership.list().filter(({ id }) => id === localId || link.activeSince(id) > 0);
  const failures = await Promise.all(
    callers.map(async (member) => {
      let why: string | undefined;
      if (member.id === localId) why = await whyUnreachable(directory, urls, token);
      else {
        const answer = await directory.identity(
          member.peerUrls,
          toJson({ reach: { clusterId, urls, token } }),
          reachMs + 1000,
        );
        if (answer.kind === "answer") why = Fields.parse(answer.body, (fields) => fields.text("why"));
      }
      return why === undefined || why === "" ? [] : `${memberText(member)} cannot reach ${why}`;
    }),
  );
  if (failures.flat().length > 0) throw unreachable(failures.flat().slice(0, 5));
}
