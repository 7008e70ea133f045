/** The matrix of faults. Each program gets the same steps, under the mixed load of etcd's Go client and a plain one. */
import { ctl, ctlOk, pause, type PeerNetwork, type Scope, type ServerMember } from "../../support/index.ts";
import { SteadyClient } from "../../support/steady-client.ts";
import { at, byRole, idOf, startRelayed } from "./members.ts";
import { PlainClient } from "./plain-client.ts";
import { type Failure, failureOf, type CaseOutcome } from "./verdict.ts";

interface Profile {
  readonly flags: readonly string[];
  readonly user?: string;
  readonly sessionTtlSeconds: number;
  /** The length of a fault that names none. It exceeds the TTL, and the time that etcd needs to notice the fault. */
  readonly faultMs: number;
}

const profiles: Readonly<Record<string, Profile>> = {
  defaults: { flags: [], sessionTtlSeconds: 15, faultMs: 20_000 },
  kubespray: {
    // With the default cost, the logins would use up the CPU.
    flags: ["--election-timeout=5000", "--heartbeat-interval=250", "--bcrypt-cost=4"],
    user: "root:password",
    sessionTtlSeconds: 30,
    faultMs: 35_000,
  },
};

interface Stage {
  readonly leader: ServerMember;
  readonly follower: ServerMember;
  readonly other: ServerMember;
  readonly network: PeerNetwork;
  readonly faultMs: number;
  /** Pauses the client that knows only the follower, and removes that member. */
  readonly removeFollower: () => Promise<void>;
}

/** Resolves when the fault is over. */
type Fault = (stage: Stage) => Promise<void>;

async function during(ms: number, begin: () => unknown, end: () => unknown): Promise<void> {
  await begin();
  await pause(ms);
  await end();
}

const down = (member: ServerMember, ms: number, how: "stop" | "kill"): Promise<void> =>
  during(
    ms,
    () => member[how](ms),
    () => member.start(),
  );

const frozen = ({ process }: ServerMember, ms: number): Promise<void> =>
  during(
    ms,
    () => process.signal("SIGSTOP"),
    () => process.signal("SIGCONT"),
  );

const partitioned = (network: PeerNetwork, who: ServerMember | "all", ms: number): Promise<void> =>
  during(
    ms,
    () => (who === "all" ? network.cutAll() : network.cutOff(who)),
    () => network.heal(),
  );

const faults: Readonly<Record<string, Fault>> = {
  "leader-stopped": ({ leader, faultMs }) => down(leader, faultMs, "stop"),
  "leader-killed": ({ leader, faultMs }) => down(leader, faultMs, "kill"),
  "leader-frozen": ({ leader, faultMs }) => frozen(leader, faultMs),
  "follower-partitioned": ({ network, follower, faultMs }) => partitioned(network, follower, faultMs),
  "leader-partitioned": ({ network, leader, faultMs }) => partitioned(network, leader, faultMs),
  "no-quorum-5s": ({ network }) => partitioned(network, "all", 5000),
  "no-quorum-60s": ({ network }) => partitioned(network, "all", 60_000),
  "two-killed": ({ network, leader, other, faultMs }) =>
    during(
      faultMs,
      () => Promise.all([leader, other].map((member) => member.kill().then(() => network.refuse(member)))),
      () => Promise.all([leader, other].map((member) => network.accept(member).then(() => member.start()))),
    ),
  "member-removed": ({ removeFollower }) => removeFollower(),
};

/** A member refuses a removal until it has been connected to the others for 5 s. */
const settleMs = 6000;

/** Starts a cluster with its clients. The returned function injects the fault. */
export type MatrixCase = (scope: Scope, program: string) => Promise<() => Promise<CaseOutcome>>;

const caseOf =
  ({ flags, user, sessionTtlSeconds, faultMs }: Profile, fault: Fault): MatrixCase =>
  async (scope, program) => {
    const { cluster, network } = await startRelayed(scope, { program, flags });
    const [leader, follower, other] = await byRole(cluster);
    const followerId = (await idOf(follower)).toString(16);
    if (user !== undefined)
      for (const args of [
        ["user", "add", user],
        ["auth", "enable"],
      ])
        await ctlOk(args, at(leader));
    const login = user === undefined ? [] : [`--user=${user}`];
    const clients = new Map<string, SteadyClient>();
    const known = { leader: [leader], follower: [follower], "other follower": [other], all: cluster.members };
    for (const [name, members] of Object.entries(known)) {
      const load = ["-mixed", "-interval=1s", `-ttl=${sessionTtlSeconds}`, ...login];
      const endpoints = members.map(({ clientUrl }) => clientUrl);
      clients.set(name, await SteadyClient.start(scope, "3.7", endpoints, load));
    }
    const plain = new PlainClient(user);
    await plain.open(scope, { leader, follower, "other follower": other });
    await pause(settleMs);
    const { header } = JSON.parse(await ctlOk(["put", "k", "v", "-w=json", ...login], at(leader))) as {
      header: { revision: number };
    };
    await ctlOk(["compact", String(header.revision), "--physical", ...login], at(leader));

    const failures: Failure[] = [];
    const staying = new Set(cluster.members);
    const removeFollower = async (): Promise<void> => {
      clients.get("follower")?.program.signal("SIGSTOP");
      clients.delete("follower");
      staying.delete(follower);
      const { code, stderr } = await ctl(["member", "remove", followerId, ...login], at(leader));
      if (code !== 0) failures.push(failureOf("leader", `member remove: ${stderr.trim().split("\n").at(-1)}`));
    };
    return async () => {
      await fault({ leader, follower, other, network, faultMs, removeFollower });
      await Promise.all([...staying].map((member) => member.ready(60_000)));
      await pause(3000);
      const counts = [...clients].map(async ([name, client]) => {
        const phase = await client.endPhase();
        failures.push(...phase.failures.map((text) => failureOf(name, text)));
        return phase.calls;
      });
      const [watched, ...calls] = await Promise.all([plain.end(leader), ...counts]);
      failures.push(...watched.failures);
      return { calls: calls.reduce((sum, count) => sum + count), failures, plainResponses: watched.plainResponses };
    };
  };

/** The cases by their names, such as `defaults/leader-killed`. */
export const matrixCases: Readonly<Record<string, MatrixCase>> = Object.fromEntries(
  Object.entries(profiles).flatMap(([profileName, profile]) =>
    Object.entries(faults).map(([faultName, fault]) => [`${profileName}/${faultName}`, caseOf(profile, fault)]),
  ),
);
