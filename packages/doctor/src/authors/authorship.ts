/** Decides from the answers of the members who made a revision. In doubt, the author is unknown. */
import type { AuthorsResponse, RevisionAuthor } from "@quorate/api";
import type { Authorship } from "../finding.ts";

/** The response of a member or an endpoint, or why it is missing. */
export interface AuthorsAnswer {
  readonly name: string;
  readonly response: AuthorsResponse | string;
}

export interface AuthorsAnswers {
  /** Of the endpoints from which the tool has read the keys. They tell which timeline is meant. */
  readonly endpoints: readonly AuthorsAnswer[];
  readonly members: readonly AuthorsAnswer[];
}

export const unknownAuthor = (reason: string): Authorship => ({ isKnown: false, reason });

function authorText({ kind, user, certificate, address }: RevisionAuthor, member: string): string {
  if (kind === "lease-expiry") return "lease expired";
  if (kind !== "client") return `member ${member}`;
  const name = user || (certificate && `certificate ${certificate}`);
  const from = address || "local socket";
  return name === "" ? from : `${name} (${from})`;
}

/** Returns why a member may have received the write although it has no record. Undefined if it has not received it. */
function gapOf({ name, response }: AuthorsAnswer, revision: number): string | undefined {
  if (typeof response === "string") return `${name} cannot be asked: ${response}`;
  if (revision > (response.header?.revision ?? 0)) return `${name} has not applied it yet`;
  if (revision <= response.startRevision) return `${name} has started or restarted since`;
  if (revision <= response.evictedRevision) return `${name} has overwritten its older records`;
  return revision <= response.snapshotRevision ? `${name} has installed a snapshot since` : undefined;
}

/** @param at the position of `revision` in the request. */
export function authorshipOf({ endpoints, members }: AuthorsAnswers, revision: number, at: number): Authorship {
  const recordsOf = (answers: readonly AuthorsAnswer[]): (RevisionAuthor & { readonly member: string })[] =>
    answers.flatMap(({ name, response }) => {
      const record = typeof response === "string" ? undefined : response.authors[at];
      return record?.revision === revision ? { ...record, member: name } : [];
    });
  const ofEndpoints = recordsOf(endpoints);
  const ofMembers = recordsOf(members);
  const timelines = new Set([...ofEndpoints, ...ofMembers].flatMap(({ timeline }) => timeline || []));
  if (timelines.size > 1)
    return unknownAuthor("the members are on different timelines, as after a recovery or a restore");
  const [record, second] = ofMembers.filter(({ kind }) => kind !== "");
  if (record === undefined) {
    const gaps = members.flatMap((member) => gapOf(member, revision) ?? []);
    return unknownAuthor(gaps.join("; ") || "no current member has a record; a removed member may have received it");
  }
  // Members recognize their entries by request IDs, which have only 16 bits of the member ID.
  if (second !== undefined) return unknownAuthor(`both ${record.member} and ${second.member} have a record of it`);
  if (record.timeline === "")
    return unknownAuthor(`${record.member} cannot confirm its timeline for writes before the next election`);
  if (!ofEndpoints.some(({ timeline }) => timeline === record.timeline)) {
    const failures = endpoints.flatMap(({ response }) => (typeof response === "string" ? response : []));
    return unknownAuthor([`the endpoint cannot confirm the timeline`, ...new Set(failures)].join(": "));
  }
  const { kind, user, certificate, address, member } = record;
  const timeMs = 1000 * record.unixSeconds;
  return { isKnown: true, timeMs, by: authorText(record, member), kind, user, certificate, address, member };
}
