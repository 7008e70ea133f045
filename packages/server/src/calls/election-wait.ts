import type { Member } from "@quorate/member";

/**
 * Returns a function that waits until an early election is over. Calls that require a leader (`hasleader`) use it.
 *
 * A member of etcd still counts on its dead leader during this time, and accepts these calls. Clients take the refusal
 * "no leader" for a partition: Kubernetes rebuilds its caches. If the election fails, `admit` refuses the calls.
 */
export function electionWait({ earlyElection, scheduler, clock }: Member): () => Promise<void> {
  const waiting: (() => void)[] = [];
  const release = (): void => scheduler.clients.each(waiting.splice(0), (resume) => resume());
  return () =>
    new Promise((resolve) => {
      if (waiting.push(resolve) === 1) earlyElection.whenOver(() => clock.nextTurn(release));
    });
}
