/** Decides what `quorate join` may do. Its command line stays in a service file, so it can be years old. */
import { isAddition, isRunning, knownEditsOf, type MemberHealth, type Operation } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import type { RemovedMember } from "@quorate/member";

export interface JoinFacts {
  /** The name and the sorted peer URLs of this machine. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly members: readonly Pick<MemberHealth, "id" | "name" | "peerUrls" | "clientUrls">[];
  /** Empty if the endpoint runs etcd. */
  readonly history: readonly Operation[];
}

type HasPeerUrls = Pick<JoinFacts, "peerUrls">;

export const sharesUrl = (a: HasPeerUrls, b: HasPeerUrls): boolean =>
  a.peerUrls.some((url) => b.peerUrls.includes(url));

/** Returns the member that `--replace NAME` would remove, if this machine has already replaced an earlier one of that name. */
export function laterNamesake(facts: JoinFacts, replace: string): MemberId | undefined {
  const { history, members, name } = facts;
  const target = members.find((member) => member.name === replace);
  // This process holds the peer port, so a member at its URL does not run.
  if (target === undefined || sharesUrl(target, facts)) return undefined;
  // Next to etcd, the addition and the removal are single changes, which have no ID.
  const singles = history.filter(({ id }) => id === "").flatMap(knownEditsOf);
  const hasReplaced = [singles, ...history.map(knownEditsOf)].some(
    (edits) =>
      edits.some(({ action, member, id }) => action === "remove" && member === replace && id !== target.id) &&
      edits.some((edit) => isAddition(edit) && (sharesUrl(edit, facts) || (edit.member === name && name !== replace))),
  );
  return hasReplaced ? target.id : undefined;
}

/**
 * Tells whether an operator has added this machine again after its removal.
 *
 * A serving member whose URL goes to its successor stays out, because the operator starts that successor.
 */
export function isAddedAgain(facts: JoinFacts, removed: RemovedMember): boolean {
  const { history, members, name, peerUrls } = facts;
  const isHere = (other: HasPeerUrls): boolean => other.peerUrls.join() === peerUrls.join();
  const holder = members.find((member) => sharesUrl(member, facts));
  if (members.some(({ id }) => id === removed.id) || (holder?.clientUrls.length ?? 0) > 0) return false;
  const running = history.find(isRunning);
  const edits = running === undefined ? [] : knownEditsOf(running);
  const addition = edits.find((edit) => isAddition(edit) && isHere(edit));
  if (addition === undefined) return holder !== undefined && isHere(holder) && !removed.hasServed;
  if (running?.ending !== "" || addition.member !== name || addition.id === removed.id) return false;
  return !(removed.hasServed && edits.some(({ id }) => id === removed.id));
}
