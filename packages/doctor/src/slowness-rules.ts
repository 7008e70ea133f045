/** Names the machines that are slow, and the cause: disk, CPU or network. */
import { type KnownSlowness, slowCauses, slownessOf } from "@quorate/api";
import { hexId } from "@quorate/base";
import { type Finding, groupsOf, type Step, warning } from "./finding.ts";
import { slowDisksOf } from "./fsync-history.ts";
import type { ObservedMember } from "./observation.ts";
import type { RuleContext } from "./rule-context.ts";

const codes = { cpu: "slow-cpu", wal: "slow-disk", database: "slow-disk", network: "slow-network" } as const;

const causesOf = (c: RuleContext, member: ObservedMember): KnownSlowness[] => [
  ...slownessOf(member, c.observation.members),
  ...slowDisksOf(c, member),
];

/** Such a member also answers late, and loses its leader, although its network works. */
export const lacksCpu = ({ slowness }: ObservedMember): boolean => slowness.some(({ cause }) => cause === "cpu");

/** For a finding that the slowness of its member explains. Empty if the member is not slow. */
export function slownessSteps(c: RuleContext, member: ObservedMember): Step[] {
  const found = [...new Set(causesOf(c, member).map(({ cause }) => codes[cause]))];
  return found.map((code) => ({ text: `Follow the steps of the finding ${code} about ${member.label}.` }));
}

/** All clients wait for a slow leader, but only its own ones for a slow follower. */
function leadershipTransferSteps(c: RuleContext, member: ObservedMember): Step[] {
  const { members, status } = c.observation;
  const next = members.find((one) => one.role === "voter" && one.state === "healthy" && causesOf(c, one).length === 0);
  if (member.id !== status.leader || member.view === undefined || next === undefined) return [];
  const command = c.ctlAt(member.view.endpoint.text, "move-leader", hexId(next.id));
  return [{ text: `Until then, let ${next.label} lead.`, command }];
}

export function slownessFindings(c: RuleContext): Finding[] {
  return c.observation.members.flatMap((member) =>
    groupsOf(causesOf(c, member), ({ cause }) => codes[cause]).map((found) => {
      const [{ cause }] = found;
      const advice = [...new Set(found.map((one) => slowCauses[one.cause].advice))];
      return warning(codes[cause], member.label, {
        title: `${member.label} ${slowCauses[cause].fault}, which delays requests and can cost the leadership`,
        evidence: found.map(({ evidence }) => evidence),
        steps: [...advice.map((text) => ({ text, on: member.label })), ...leadershipTransferSteps(c, member)],
      });
    }),
  );
}
