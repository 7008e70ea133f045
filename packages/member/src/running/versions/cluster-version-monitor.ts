import { membershippb } from "@quorate/api";
import { errorText, type Timer } from "@quorate/base";
import {
  anonymous,
  clusterVersionText,
  compareMinor,
  parseVersion,
  RequestKind,
  type SemanticVersion,
} from "@quorate/state";
import type { MemberContext } from "../context.ts";
import { memberVersions, needsV2Requests } from "./member-versions.ts";
import type { Requests } from "../requests/requests.ts";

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
  readonly #requests: Pick<Requests, "propose" | "proposeV2">;
  #timer: Timer | undefined;
  #isDeciding = false;
  /** The number of members that had published their client URLs when the last decision began. */
  #published = 0;
  #stopped = false;

  constructor(context: MemberContext, requests: Pick<Requests, "propose" | "proposeV2">) {
    this.#context = context;
    this.#requests = requests;
  }

  start(): void {
    if (this.#stopped) return;
    this.#timer = this.#context.clock.startTimer(intervalMs, () => {
      this.check();
      this.start();
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  get #isLeader(): boolean {
    return this.#context.lead === this.#context.localId;
  }

  /** Decides the cluster version now, unless another member leads or a decision is already running. */
  check(): void {
    if (this.#stopped || this.#isDeciding || !this.#isLeader) return;
    this.#isDeciding = true;
    this.#published = this.#countPublished();
    this.#decide()
      .catch((error: unknown) => {
        const text = errorText(error);
        this.#context.logger.log("warn", "failed to update the cluster version", { error: text });
      })
      .finally(() => {
        this.#isDeciding = false;
        this.onApplied();
      });
  }

  /** Replaces the provisional version as soon as the last member runs, because members of etcd show it to clients. */
  onApplied(): void {
    const isProvisional = this.#context.membership.clusterVersion === provisionalVersion;
    if (isProvisional && this.#countPublished() !== this.#published) this.check();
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
    await new Promise((settle, fail) => {
      if (isV2) return this.#requests.proposeV2("/0/version", text, { settle, fail });
      const body = membershippb.encodeClusterVersionSetRequest({ ver: text });
      this.#requests.propose(RequestKind.clusterVersionSet, body, { settle, fail }, anonymous);
    });
    logger.log("info", "cluster version is updated", fields);
  }
}
