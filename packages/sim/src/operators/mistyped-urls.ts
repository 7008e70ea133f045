import type { Member } from "@quorate/member";

/** An immediate addition must check the listed URLs itself, so a voter that has never started does not count. */
function startedVoters({ stateMachine: { membership } }: Member): string {
  const { voters } = membership.confState();
  return voters.filter((id) => membership.get(id)?.name !== "").join();
}

/**
 * The wrong URLs that operators have given to members.
 *
 * `member update` promises that the voters of that moment keep a quorum at their listed URLs. The simulated network
 * checks this by delivering messages only there. After a change of voters, the quorum may need the member with the
 * wrong URL. Real members then reach it over its own streams, so the simulated ones must too.
 */
export class MistypedUrls {
  readonly #judgedVoters: Map<string, string> = new Map();

  /** Notes the voters for which a member judges an update. */
  onUpdate(url: string, member: Member): void {
    this.#judgedVoters.set(url, startedVoters(member));
  }

  /** Whether a member lists a wrong URL that was accepted for other voters. */
  haveVotersChanged(member: Member): boolean {
    const urls = member.stateMachine.membership.list().flatMap(({ peerUrls }) => peerUrls);
    return urls.some((url) => this.#judgedVoters.has(url) && this.#judgedVoters.get(url) !== startedVoters(member));
  }
}
