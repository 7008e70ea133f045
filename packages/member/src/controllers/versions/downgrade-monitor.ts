import { membershippb } from "@quorate/api";
import { errorText } from "@quorate/base";
import { anonymous, compareMinor, parseVersion, RequestKind } from "@quorate/state";
import type { MemberContext } from "../../context.ts";
import { memberVersions } from "../../member-versions.ts";
import type { Requests } from "../../requests/requests.ts";

/** As leader, ends a downgrade when all members run the target version. */
export class DowngradeMonitor {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "whenProposed">;

  constructor(context: MemberContext, requests: Pick<Requests, "whenProposed">) {
    this.#context = context;
    this.#requests = requests;
  }

  start(): void {
    const { logger, options, serviceTasks } = this.#context;
    const { downgradeCheckMs = 0 } = options;
    if (downgradeCheckMs <= 0) return;
    serviceTasks.repeat(downgradeCheckMs, () =>
      this.#check().catch((error: unknown) =>
        logger.log("warn", "failed to end the downgrade", { error: errorText(error) }),
      ),
    );
  }

  /** Tells whether this member leads a cluster that is being downgraded. */
  get #isInCharge(): boolean {
    const { lead, localId, serviceTasks, storage } = this.#context;
    return !serviceTasks.isStopped && lead === localId && storage.stateMachine.downgrade.isEnabled;
  }

  async #check(): Promise<void> {
    if (!this.#isInCharge) return;
    const { storage, logger, requestTimeoutMs } = this.#context;
    const { targetVersion } = storage.stateMachine.downgrade;
    const target = parseVersion(targetVersion);
    const versions = await memberVersions(this.#context, { onceMs: requestTimeoutMs });
    const isComplete =
      target !== undefined && versions.every((one) => one !== undefined && compareMinor(one, target) === 0);
    if (!isComplete || !this.#isInCharge) return;
    const body = membershippb.encodeDowngradeInfoSetRequest({ enabled: false });
    await this.#requests.whenProposed(RequestKind.downgradeInfoSet, body, anonymous);
    logger.log("info", "the cluster has been downgraded", { "cluster-version": targetVersion });
  }
}
