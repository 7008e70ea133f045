/** Decides whether a member must wait for the policy before it is ready, or before it stops. */
import { quorumOf } from "@quorate/api";
import { decidePolicy, mayGetVote, type PolicyAction, type PolicyFacts, type PolicyMember } from "./verdict.ts";

/** Returns the change of voters that is due as soon as the healthy spares are ready, which takes a few seconds at most. */
function comingChange(facts: PolicyFacts): PolicyAction | undefined {
  const { next } = decidePolicy({ ...facts, members: facts.members.map((one) => ({ ...one, isReady: true })) });
  return next?.inMs === 0 && next.kind !== "move-leader" ? next : undefined;
}

const rests = ({ members }: PolicyFacts): boolean => members.some(({ isForeign }) => isForeign);

/**
 * Scripts stop the next machine when a spare is ready. So by then it has each vote that is due, and can take one.
 *
 * @param areVotersHeard each healthy voter has answered since the spare first asked. A dead one looks healthy for a moment.
 */
export function mayBeReady(facts: PolicyFacts, self: PolicyMember, areVotersHeard: boolean): boolean {
  if (rests(facts) || !self.isSpare || self.isPinned) return true;
  if (!self.isHealthy || !self.isReady) return false;
  // A pending voter holds a growth back for a while, and may never come.
  const present = facts.members.filter(({ role }) => role !== "pending-voter");
  if (self.isNew) return areVotersHeard && comingChange({ ...facts, members: present }) === undefined;
  return comingChange(facts)?.gaining.some(({ id }) => id === self.id) !== true;
}

/** A voter also waits for the hand-over of another one, because that change may need its vote. */
export function mayStop(facts: PolicyFacts, self: PolicyMember): boolean {
  const { members, settings } = facts;
  if (rests(facts) || self.role !== "voter" || !Number.isFinite(settings.replaceAfterMs)) return true;
  // Under load, and after an election, running members are not healthy for a moment. The wait of a stop has a limit.
  const recovered = members.map((one) => (one.isConnected ? { ...one, isHealthy: true, cutFrom: [] } : one));
  if ((comingChange(facts) ?? comingChange({ ...facts, members: recovered })) !== undefined) return false;
  const voters = members.filter(({ role }) => role === "voter");
  const healthy = voters.filter(({ isHealthy }) => isHealthy);
  const earlier = healthy
    .filter(({ stopIndex }) => stopIndex !== undefined)
    .sort((a, b) => (a.stopIndex ?? 0) - (b.stopIndex ?? 0))
    .indexOf(self);
  // After the earlier ones have gone, a spare of any zone lowers the tolerance no further, and saves the quorum.
  return earlier <= 0 || healthy.length - earlier > quorumOf(voters.length) || !members.some(mayGetVote);
}
