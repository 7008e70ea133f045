/** Clusters and edits for the tests of the planner. */
import { toMemberId } from "@quorate/base";
import { type MemberEdit, newMemberEdit } from "../gen/quorate.gen.ts";
import type { Layout, LayoutMember } from "../planning/layout.ts";

export const peerUrlOf = (name: string): string => `http://${name}:2380`;

/** `a` is a healthy voter in zone a, `a!` a dead one, `a?` a learner, and `-` a voter without a zone. */
export function layout(words: string, more: Partial<Layout> = {}): Layout {
  const members = words.split(" ").map(
    (word, at): LayoutMember => ({
      id: toMemberId(BigInt(0x101 + at)),
      name: `m${at + 1}`,
      role: word.includes("?") ? "learner" : "voter",
      half: "",
      zone: word.replace(/[-!?]/g, ""),
      peerUrls: [peerUrlOf(`m${at + 1}`)],
      isHealthy: !word.includes("!"),
    }),
  );
  return { members, leader: toMemberId(0x101n), isSingleSteps: false, ...more };
}

export const memberEdit = (action: string, member: string): MemberEdit => ({ ...newMemberEdit(), action, member });
export const addition = (member: string, zone = "", url = peerUrlOf(member)): MemberEdit => ({
  ...memberEdit("add", member),
  zone,
  peerUrls: [url],
});

export function refusalOf(act: () => unknown): string {
  try {
    act();
  } catch (error) {
    const { reason, explanation } = error as { reason: string; explanation: string };
    return `${reason}: ${explanation}`;
  }
  return "accepted";
}
