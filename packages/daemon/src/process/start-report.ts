/** Decides when `systemctl start` may succeed with deploy/quorate.service. `machine/cluster-probe.ts` has the rule. */
import { deadlinesFor, errorText, type Logger, sleepOn } from "@quorate/base";
import type { ServerConfig } from "@quorate/config";
import { lockedOutText, probeCluster, type ProbeTarget } from "@quorate/machine";
import type { Member, MemberPorts } from "@quorate/member";
import { notifyStarted } from "@quorate/platform";
import { seedUrlsOf } from "../seed-urls.ts";

/** The pause before a machine asks again whether the others still refuse it. */
const retryMs = 1000;

/** What the machine uses now. Each start of a member gets new parts. */
export interface ReportedMachine {
  readonly config: ServerConfig;
  readonly ports: MemberPorts;
  /** Undefined while the machine waits. */
  readonly member: Member | undefined;
}

async function targetOf({ config, ports, member }: ReportedMachine): Promise<ProbeTarget> {
  const { storage } = member ?? {};
  const known = storage ? [...storage.logged.members, ...storage.remotes] : [];
  const storedUrls = known.flatMap(({ id, peerUrls }) => (id === member?.id ? [] : peerUrls));
  return {
    seedPeers: await seedUrlsOf(config, member !== undefined, ports.mode),
    storedUrls,
    ownUrls: config.initialAdvertisePeerUrls.map(({ text }) => text),
    member: member && { id: member.id, clusterId: member.clusterId },
  };
}

/** Creates the file for which the unit waits. */
export class StartReport {
  readonly #path: string;
  readonly #logger: Logger;
  #state: "unknown" | "awaits-serving" | "reported" = "unknown";
  #machine: ReportedMachine | undefined;

  /** @param path of the file. */
  constructor(path: string, logger: Logger) {
    this.#path = path;
    this.#logger = logger;
  }

  /** The settings are usable, and the machine waits for its cluster, or its member waits for a leader. */
  onWaiting(machine: ReportedMachine): void {
    this.#machine = machine;
    this.#probe(machine).catch((error: unknown) =>
      this.#logger.log("warn", "cannot look for a running cluster", { error: errorText(error) }),
    );
  }

  /** The member has caught up, is not fenced, and accepts clients. */
  onServing(): void {
    this.#report();
  }

  async #probe(machine: ReportedMachine): Promise<void> {
    const { config, ports } = machine;
    // `quorate join` needs a running cluster.
    if (ports.mode.kind === "join") return;
    const isCurrent = (): boolean => this.#state === "unknown" && this.#machine === machine;
    const deadlines = deadlinesFor({ electionMs: config.electionTimeoutMs });
    for (let hasWarned = false; isCurrent(); hasWarned = true) {
      const finding = await probeCluster(ports, deadlines, await targetOf(machine));
      if (!isCurrent()) return;
      if (finding.kind === "no-quorum") return this.#report();
      if (finding.kind === "quorum") {
        this.#state = "awaits-serving";
        return this.#logger.log("info", "the cluster has a quorum, so the start is complete when this member serves");
      }
      if (!hasWarned)
        this.#logger.log("error", "this machine cannot call the others", { error: lockedOutText(finding.refusals) });
      await sleepOn(ports.clock, retryMs);
    }
  }

  #report(): void {
    if (this.#state === "reported") return;
    this.#state = "reported";
    notifyStarted(this.#path, this.#logger);
  }
}
