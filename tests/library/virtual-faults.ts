/** Faults for three real members and their clients, under virtual time. */
import { AlarmAction, decodeTxnRequest, KvError, Status } from "@quorate/api";
import type { SeededRandom } from "@quorate/base";
import type { Etcd } from "../../packages/client/src/index.ts";
import type { TestMembers } from "../../packages/client/src/testing/test-members.ts";
import { type Call, hang, lost, type TestNetwork } from "../../packages/client/src/testing/test-network.ts";
import { app } from "../e2e/support/users.ts";

/** Begins a fault, and returns a function that ends it. */
type Fault = () => Promise<() => unknown>;

const writes = ["KV/Txn", "KV/Put", "Lease/LeaseGrant", "Lease/LeaseRevoke"];
/** An abandoned request arrives within this time. */
export const lateMs = 3000;

/**
 * Lets some deletions fail, and keeps them for the worst moment, which a random delay rarely hits.
 *
 * @returns a function that lets the kept deletion of a key arrive. It returns false if there is none.
 */
export function keepDeletions(net: TestNetwork, random: SeededRandom): (key: string) => Promise<boolean> {
  const kept = new Map<string, Call>();
  net.on("KV/Txn", (call) => {
    const key = Buffer.from(decodeTxnRequest(call.message).success[0]?.requestDeleteRange?.key ?? []).toString();
    if (key === "" || kept.has(key) || random.below(2) === 0) return undefined;
    kept.set(key, call);
    return lost;
  });
  return async (key) => {
    const call = kept.get(key);
    kept.delete(key);
    return (await call?.forward())?.ok === true;
  };
}

export function faultsOf(members: TestMembers, admin: Etcd, random: SeededRandom): Record<string, Fault> {
  const { net, cluster } = members;
  const { client } = admin;
  const anyHost = (): string => `m${1 + random.below(3)}`;
  const insist = async (step: () => Promise<unknown>): Promise<void> => {
    const isDone = (): Promise<boolean> =>
      step().then(
        () => true,
        // An earlier attempt has made the change.
        (error: unknown) => error instanceof KvError && error.status === Status.failedPrecondition,
      );
    while (!(await isDone())) await net.sleep(100);
  };
  const onWrites =
    (handler: (call: Call) => Promise<typeof lost>): Fault =>
    async () => {
      const ends = writes.map((method) =>
        net.on(method, (call) => (random.below(2) === 0 ? handler(call) : undefined)),
      );
      return () => ends.map((end) => end());
    };
  return {
    lateRequests: onWrites(async (call) => {
      // oxlint-disable-next-line typescript/no-floating-promises -- a rejection fails the test run
      cluster.clock.startTimer(random.below(lateMs), () => void call.forward());
      return random.below(4) === 0 ? await hang() : lost;
    }),
    lostAnswers: onWrites((call) => call.forward().then(() => lost)),
    frozenMember: async () => {
      const host = anyHost();
      net.freeze(host);
      return () => net.start(host);
    },
    isolatedMember: async () => {
      cluster.isolate(anyHost());
      return () => cluster.heal();
    },
    outage: async () => {
      const hosts = [...cluster.nodes.keys()];
      for (const host of hosts) net.stop(host);
      await net.sleep(2000);
      return () => hosts.map((host) => net.start(host));
    },
    // The database becomes full while a write is under way: after the check of its request, and before that of its entry.
    fullQuota: async () => {
      const stop = net.on(
        "KV/Put",
        (call) => {
          const outcome = call.forward();
          cluster.clock.nextTurn(() => {
            for (const { stateMachine } of cluster.up()) stateMachine.overQuota = (cost) => cost > 0;
          });
          return outcome;
        },
        1,
      );
      return async () => {
        stop();
        await net.sleep(1);
        for (const { stateMachine } of cluster.up()) Reflect.deleteProperty(stateMachine, "overQuota");
        await insist(async () => {
          for (const alarm of (await client.alarm({})).alarms)
            await client.alarm({ ...alarm, action: AlarmAction.DEACTIVATE });
        });
      };
    },
    lostPermission: async () => {
      await insist(() => client.auth.userRevokeRole(app.name, app.name));
      return () => insist(() => client.auth.userGrantRole(app.name, app.name));
    },
    endedTokens: async () => {
      await insist(() => client.auth.userChangePassword(app.name, app.password));
      return () => undefined;
    },
  };
}
