/** Decides whether a member must wait for the policy before it is ready, or before it stops. */
import { quorumOf } from "@quorate/api";
import { decidePolicy, mayGetVote, type PolicyAction, type PolicyFacts, type PolicyMember } from "./decision.ts";

/** Returns the change of voters that is due as soon as the healthy spares are ready, which takes a few seconds at most. */
function comingChange(facts: PolicyFacts): PolicyAction | undefined {
  const { next } = decidePolicy({ ...facts, members: facts.members.map((one) => ({ ...one, isReady: true })) });
  return next?.inMs === 0 && next.kind !== "move-leader" ? next : undefined;
}

const rests = ({ members }: PolicyFacts): boolean => members.some(({ isForeign }) => isForeign);

/**
 * Tells whether a starting member may report that it is ready. Scripts then stop the next machine. So a spare must
 * already have any vote that is due, and must be able to take a vote.
 *
 * @param areVotersHeard whether each healthy voter has answered since the spare first asked. A dead voter looks healthy
 * for a moment.
 */
export function mayBeReady(facts: PolicyFacts, self: PolicyMember, areVotersHeard: boolean): boolean {
  if (rests(facts) || !self.isSpare || self.isPinned) return true;
  if (!self.isHealthy || !self.isReady) return false;
  // Ignore pending voters. They delay the action `grow` for a while, and may never start.
  const present = facts.members.filter(({ role }) => role !== "pending-voter");
  if (self.isNew) return areVotersHeard && comingChange({ ...facts, members: present }) === undefined;
  return comingChange(facts)?.gaining.some(({ id }) => id === self.id) !== true;
}

/**
 * Tells whether a member may shut down now. A voter waits even while another voter's vote moves to a spare, because
 * that change may need both for its quorum.
 */
export function mayStop(facts: PolicyFacts, self: PolicyMember): boolean {
  const { members, settings } = facts;
  if (rests(facts) || self.role !== "voter" || !Number.isFinite(settings.replaceAfterMs)) return true;
  // Decide again as if all connected members were healthy. Under load or after an election, they look unhealthy for a
  // moment. A wrong guess only delays the shutdown up to its time limit.
  const recovered = members.map((one) => (one.isConnected ? { ...one, isHealthy: true, cutFrom: [] } : one));
  if ((comingChange(facts) ?? comingChange({ ...facts, members: recovered })) !== undefined) return false;
  const voters = members.filter(({ role }) => role === "voter");
  const healthy = voters.filter(({ isHealthy }) => isHealthy);
  const earlier = healthy
    .filter(({ stopIndex }) => stopIndex !== undefined)
    .sort((a, b) => (a.stopIndex ?? 0) - (b.stopIndex ?? 0))
    .indexOf(self);
  // Wait if this voter is needed for the quorum after the earlier shutdowns. A spare of any zone then saves the quorum,
  // and lowers the tolerance no further.
  return earlier <= 0 || healthy.length - earlier > quorumOf(voters.length) || !members.some(mayGetVote);
}
