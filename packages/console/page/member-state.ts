/** Words the state of a member, and what follows from it. */
import type { MemberRow } from "../src/messages.ts";

const signs: Readonly<Record<string, string>> = {
  healthy: "✓",
  "catching-up": "↻",
  unstarted: "…",
  fenced: "⊘",
  "crash-looping": "↯",
};

export const isWorking = ({ state }: MemberRow): boolean => state === "healthy";

/** Such a member counts for the quorum, but should not lead. */
export const isSlow = (member: MemberRow): boolean => isWorking(member) && member.fault !== "";

/** Returns why a follower cannot get the leadership now, as words that follow its label. */
export function leadObstacleOf(member: MemberRow, hasQuorum: boolean): string | undefined {
  if (member.fault !== "") return `${member.fault}, so it ${isSlow(member) ? "should not" : "cannot"} lead`;
  return hasQuorum ? undefined : "cannot lead without a quorum";
}

/** The sign of a member's state, so that no colour is needed to read it. */
export const signOf = (member: MemberRow): string => (isSlow(member) ? "!" : (signs[member.state] ?? "✕"));

export const stateText = (member: MemberRow): string => (isSlow(member) ? "slow" : member.state);
