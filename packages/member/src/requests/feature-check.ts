import { KvError } from "@quorate/api";
import { hexId, LogLimit, type MemberId } from "@quorate/base";
import { type MemberRecord, parseVersion } from "@quorate/state";
import { type Feature, features } from "@quorate/datadir";
import type { MemberContext } from "../context.ts";

/** Why a member keeps the cluster from using a feature. */
interface Obstacle {
  /** False if the member has not answered. */
  readonly isCertain: boolean;
  readonly reason: string;
}

const silent: Obstacle = { isCertain: false, reason: "does not answer" };

/**
 * Finds out whether all members, also learners, support a feature. Answers are not kept, because a member can start
 * again with another program at any time.
 */
export class FeatureCheck {
  readonly #context: MemberContext;
  readonly #log: LogLimit;

  constructor(context: MemberContext) {
    this.#context = context;
    this.#log = new LogLimit(context.logger, context.clock);
  }

  /**
   * Resolves if the cluster may use a feature. It asks the members as they are applied here. So a follower should do a
   * linearizable read before.
   *
   * @param deadlineMs that of the client.
   * @throws KvError `notCapable`, with an explanation that names the members.
   */
  async require(feature: Feature, deadlineMs?: number): Promise<void> {
    const isInUse = this.#isInUse(feature);
    const asked = new Set<MemberId>();
    // Members can be added while the others answer.
    for (;;) {
      const members = this.#toAsk(isInUse).filter(({ id }) => !asked.has(id));
      if (members.length === 0) return;
      for (const { id } of members) asked.add(id);
      const obstacles = await Promise.all(members.map((member) => this.#ask(member, feature, deadlineMs)));
      const reasons = members.flatMap(({ id, name }, i) => {
        const obstacle = obstacles[i];
        if (obstacle === undefined || (isInUse && !obstacle.isCertain)) return [];
        return [`member ${name === "" ? hexId(id) : `${name} (${hexId(id)})`} ${obstacle.reason}`];
      });
      if (reasons.length > 0) throw this.#refusal(feature, reasons);
    }
  }

  /** Tells whether `require` has anybody to ask. Otherwise the cluster may use the feature at once. */
  mustAsk(feature: Feature): boolean {
    return this.#toAsk(this.#isInUse(feature)).length > 0;
  }

  #isInUse(feature: Feature): boolean {
    return features[feature].isInUse(this.#context.storage.stateMachine);
  }

  #toAsk(isInUse: boolean): MemberRecord[] {
    const { localId, link, membership } = this.#context;
    return membership.list().filter(({ id }) => id !== localId && (!isInUse || link.activeSince(id) > 0));
  }

  async #ask(
    { peerUrls }: MemberRecord,
    feature: Feature,
    deadlineMs: number | undefined,
  ): Promise<Obstacle | undefined> {
    const { rpc } = this.#context;
    const result = await rpc.versions(peerUrls, rpc.whileClientWaits(deadlineMs));
    if (result.kind !== "answer") return silent;
    const answer = result.value;
    const version = parseVersion(result.value.server);
    if (version === undefined) return silent;
    if (answer.features !== undefined) {
      if (answer.features.includes(feature)) return undefined;
      return { isCertain: true, reason: "runs a release of Quorate without this feature" };
    }
    if (features[feature].isImpliedBy(version)) return undefined;
    return { isCertain: true, reason: `runs version ${answer.server}` };
  }

  #refusal(feature: Feature, reasons: readonly string[]): KvError {
    const explanation =
      `Not every member is known to support ${features[feature].description}: ${reasons.join("; ")}. ` +
      "A member without this support would stop. Upgrade, start or remove these members, and try again.";
    // etcd's tools do not show explanations.
    this.#log.log("warn", "refused a request that not every member supports", { feature, reason: explanation });
    return new KvError("notCapable", { explanation });
  }
}
