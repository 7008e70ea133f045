import { membershippb } from "@quorate/api";
import { errorText, type Job } from "@quorate/base";
import {
  anonymous,
  clusterVersionText,
  compareMinor,
  parseVersion,
  RequestKind,
  type SemanticVersion,
} from "@quorate/state";
import type { MemberContext } from "../../context.ts";
import { memberVersions, needsV2Requests } from "../../member-versions.ts";
import type { Requests } from "../../requests/requests.ts";

const intervalMs = 4000;
/** As in etcd, a new cluster has this version until all its members have answered. */
export const provisionalVersion = "3.0.0";

/** Returns the lowest version, or undefined if one is unknown. */
function lowestOf(versions: readonly (SemanticVersion | undefined)[]): SemanticVersion | undefined {
  const known = versions.filter((version) => version !== undefined);
  return known.length < versions.length ? undefined : known.sort(compareMinor)[0];
}

/**
 * On the leader, sets the cluster version and raises it to the lowest version that all members report. During a downgrade
 * it sets the target version instead.
 */
export class ClusterVersionMonitor {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "whenProposed" | "proposeV2">;
  readonly #job: Job;
  /** The number of members that had published their client URLs when the last decision began. */
  #published = 0;

  constructor(context: MemberContext, requests: Pick<Requests, "whenProposed" | "proposeV2">) {
    this.#context = context;
    this.#requests = requests;
    this.#job = context.serviceTasks.job();
  }

  start(): void {
    this.#context.serviceTasks.every(intervalMs, () => this.check());
  }

  get #isLeader(): boolean {
    return this.#context.lead === this.#context.localId;
  }

  /** Decides the cluster version now, unless another member leads or a decision is already running. */
  check(): void {
    if (!this.#isLeader) return;
    const { logger, serviceTasks } = this.#context;
    this.#job.run(async () => {
      do {
        this.#published = this.#countPublished();
        await this.#decide().catch((error: unknown) =>
          logger.log("warn", "failed to update the cluster version", { error: errorText(error) }),
        );
      } while (this.#mayReplaceProvisional && this.#isLeader && !serviceTasks.isStopped);
    });
  }

  /** Replaces the provisional version as soon as the last member runs, because members of etcd show it to clients. */
  onApplied(): void {
    if (this.#mayReplaceProvisional) this.check();
  }

  get #mayReplaceProvisional(): boolean {
    return this.#context.membership.clusterVersion === provisionalVersion && this.#countPublished() !== this.#published;
  }

  #countPublished(): number {
    return this.#context.membership.list().filter(({ clientUrls }) => clientUrls.length > 0).length;
  }

  /** The version cannot rise above that of this member, so the others need not be asked. */
  #isFinal(current: SemanticVersion): boolean {
    const { options, storage } = this.#context;
    const own = parseVersion(options.serverVersion);
    return storage.stateMachine.downgrade.targetVersion === "" && own !== undefined && compareMinor(own, current) <= 0;
  }

  async #decide(): Promise<void> {
    const { clusterVersion } = this.#context.membership;
    const current = parseVersion(clusterVersion);
    if (current !== undefined && this.#isFinal(current)) return;
    const versions = await memberVersions(this.#context, { onceMs: this.#context.requestTimeoutMs });
    if (!this.#isLeader) return;
    const lowest = lowestOf(versions);
    const isV2 = needsV2Requests(versions, clusterVersion);
    if (lowest === undefined) {
      if (current === undefined) await this.#set(provisionalVersion, isV2);
      return;
    }
    const { targetVersion } = this.#context.storage.stateMachine.downgrade;
    if (current !== undefined && targetVersion !== "") {
      // With a higher version, no member could start again.
      const target = parseVersion(targetVersion);
      const isLower = target !== undefined && compareMinor(target, current) < 0;
      if (isLower) await this.#set(clusterVersionText(target), isV2);
      return;
    }
    if (current === undefined || (lowest.major === current.major && compareMinor(lowest, current) > 0)) {
      await this.#set(clusterVersionText(lowest), isV2);
    }
  }

  async #set(text: string, isV2: boolean): Promise<void> {
    const fields = { "cluster-version": text.replace(/\.0$/, "") };
    const { logger } = this.#context;
    logger.log("info", `setting up initial cluster version using ${isV2 ? "v2" : "v3"} API`, fields);
    if (isV2) await this.#requests.proposeV2("/0/version", text);
    else {
      const body = membershippb.encodeClusterVersionSetRequest({ ver: text });
      await this.#requests.whenProposed(RequestKind.clusterVersionSet, body, anonymous);
    }
    logger.log("info", "cluster version is updated", fields);
  }
}
