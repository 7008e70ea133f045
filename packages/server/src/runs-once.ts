import { hexId, type Scheduler, silentLogger } from "@quorate/base";
import { BootError, type Storage } from "@quorate/member";
import { type DialSettings, fetchMembers, findRunning, type QueryOptions } from "@quorate/peer";
import { etcdVersion, type ServerConfig } from "./flags/index.ts";

/** Time to wait for an answer of other members. Silent members do not delay a start further. */
const answerMs = 1000;

/**
 * Refuses to start with a copy of a data directory if the original member runs. Otherwise both would vote with the same
 * identity, and each would get messages for the other.
 *
 * It looks for the running member at the peer URLs in its own data, and at those that another member knows, because the
 * member may have moved after the copy was made.
 *
 * @throws BootError that names the URL of the running member.
 */
export async function checkRunsOnce(
  config: ServerConfig,
  storage: Storage,
  dial: DialSettings,
  scheduler: Scheduler,
): Promise<void> {
  const { memberId, clusterId, machine } = storage;
  const members = machine.membership.list();
  const recorded = members.find(({ id }) => id === memberId)?.peerUrls;
  // Not a member yet, or already removed. A cluster of one member has no other member to disturb, so a copy may run for
  // a test.
  if (recorded === undefined || members.length === 1) return;
  const options: QueryOptions = { timeoutMs: answerMs, logger: silentLogger, ...dial };
  const identity = { memberId, clusterId, serverVersion: etcdVersion };
  const told = members
    .filter(({ id }) => id !== memberId)
    .map(async ({ peerUrls }) => {
      const remote = await fetchMembers(peerUrls, { ...options, scheduler });
      return remote.members.find(({ id }) => id === memberId)?.peerUrls ?? [];
    });
  const elsewhere = Promise.any(told).then(
    async (urls) =>
      await findRunning(
        urls.filter((url) => !recorded.includes(url)),
        identity,
        options,
      ),
    () => undefined,
  );
  const url = (await findRunning(recorded, identity, options)) ?? (await elsewhere);
  if (url === undefined) return;
  throw new BootError(
    `member ${hexId(memberId)} already runs at ${url}, and --data-dir ${config.dataDir} is a copy of its data; ` +
      "to add a member, run 'member add' and start with an empty --data-dir; to move this member, stop the other " +
      `process, start this one, and run 'member update ${hexId(memberId)} --peer-urls=URL'`,
  );
}
