/** Names the members that are missing for a quorum. */
import type { Explained } from "@quorate/api";
import { type Clock, hexId, type Logger, noMember, RepeatFilter } from "@quorate/base";
import type { Absence, Member } from "@quorate/member";
import { type Repeated, repeat } from "../../upkeep/repeat.ts";
import { adviceHere, nameOf } from "./members.ts";

/** Returns a sentence such as `m2 (1f) is unreachable at http://b:2380.` */
export function absenceText(member: Member, absence: Absence): string {
  const name = nameOf(member, absence.id);
  if (absence.state === "fenced")
    return `${name} is fenced, so it does not count: ${absence.reason.replace(/\.$/, "")}.`;
  const [url = "its peer URL"] = member.machine.membership.get(absence.id)?.peerUrls ?? [];
  return `${name} ${absence.state === "unstarted" ? "has never started" : "is unreachable"} at ${url}.`;
}

/**
 * Explains that this member reaches no quorum. Undefined if it reaches one.
 *
 * @param mayBeApplied the request may be a write that is in the log already.
 */
export function explainQuorum(member: Member, mayBeApplied: boolean): Explained | undefined {
  const { voters, quorum, missing } = member.reach.ofVoters();
  const reached = voters - missing.length;
  if (reached >= quorum) return undefined;
  const idsOf = (some: readonly Absence[]): string => some.map(({ id }) => hexId(id)).join();
  const fenced = missing.filter(({ state }) => state === "fenced");
  const startable = missing.filter((one) => !fenced.includes(one));
  const names = startable.map(({ id }) => nameOf(member, id)).join(", ");
  const needed = quorum - reached;
  const start = startable.length > needed ? `${needed} of ${names}` : names;
  const sentences = [
    `There is no quorum: ${nameOf(member, member.id)} can count on ${reached} of ${voters} voters, and needs ${quorum}.`,
    ...missing.map((absence) => absenceText(member, absence)),
    ...(mayBeApplied ? ["A write may still be applied when the quorum is back."] : []),
    ...(startable.length === 0 ? [] : [`Start ${start}, or repair the network.`]),
    `${adviceHere(member, "member", "status")} shows who is back.`,
    "Only if they are lost for good: stop all members, keep a copy of each data directory, and start the one with the " +
      "newest data once with `--force-new-cluster`.",
  ];
  return {
    explanation: sentences.join(" "),
    reason: "NO_QUORUM",
    details: {
      voters: String(voters),
      quorum: String(quorum),
      reached: String(reached),
      missingIds: idsOf(missing),
      missingNames: missing.map(({ id }) => member.machine.membership.get(id)?.name ?? "").join(),
      fencedIds: idsOf(fenced),
    },
  };
}

/**
 * Logs the missing members while there is no quorum, because etcd's tools show no explanations. The same members are
 * logged once a minute.
 */
export function startQuorumLog(member: Member, clock: Clock, logger: Logger): Repeated {
  const repeats = new RepeatFilter(() => clock.nowMs());
  let wasMissing = false;
  const look = (): Promise<void> => {
    const found = member.lead === noMember ? explainQuorum(member, false) : undefined;
    // Members that start together need a moment to connect.
    if (found !== undefined && wasMissing && repeats.passes(JSON.stringify(found.details))) {
      logger.log("warn", "no quorum; requests fail until more members are back", {
        "local-member-id": hexId(member.id),
        "missing-member-ids": found.details?.["missingIds"],
        advice: found.explanation,
      });
    }
    wasMissing = found !== undefined;
    return Promise.resolve();
  };
  return repeat({ clock, logger }, member.options.electionMs, "the check of the quorum", look);
}
