import type { Member } from "@quorate/member";

/**
 * Returns a function that waits until an election is over. Calls that require a leader (`hasleader`) use it.
 *
 * Clients take the refusal "no leader" for a partition: Kubernetes rebuilds its caches. If the election fails, `admit`
 * refuses the calls.
 */
export function electionWait({ election, scheduler, clock }: Member): () => Promise<void> {
  const waiting: (() => void)[] = [];
  const release = (): void => scheduler.clients.each(waiting.splice(0), (resume) => resume());
  return () =>
    new Promise((resolve) => {
      if (waiting.push(resolve) === 1) election.whenOver(() => clock.nextTurn(release));
    });
}
