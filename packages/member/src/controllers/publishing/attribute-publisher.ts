import { KvError, membershippb } from "@quorate/api";
import { errorText, hexId, sleepOn } from "@quorate/base";
import { goString, type ExtensionChange, RequestKind } from "@quorate/state";
import type { MemberContext } from "../../context.ts";
import type { Leadership } from "../../elections/leadership.ts";
import { excludesV2Requests, memberVersions, needsV2Requests } from "../../member-versions.ts";
import type { Requests } from "../../requests/requests.ts";

const joinPollMs = 20;
/** Pause between attempts. A proposal can fail at once, for example while a new member still applies old entries. */
const retryMs = 100;

/** Publishes this member's name, client URLs and extension rows to the cluster after each start. */
export class AttributePublisher {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "proposeWithExtension" | "proposeV2">;
  readonly #leadership: Pick<Leadership, "whenLeaderKnown">;
  readonly #extensionChange: () => ExtensionChange;
  readonly #prepare: () => Promise<void>;
  #isPublished = false;
  #onPublished: (() => void)[] = [];

  /** @param prepare runs before each attempt, when there is a leader. */
  constructor(
    context: MemberContext,
    requests: Pick<Requests, "proposeWithExtension" | "proposeV2">,
    leadership: Pick<Leadership, "whenLeaderKnown">,
    extensionChange: () => ExtensionChange,
    prepare: () => Promise<void> = () => Promise.resolve(),
  ) {
    this.#context = context;
    this.#requests = requests;
    this.#leadership = leadership;
    this.#extensionChange = extensionChange;
    this.#prepare = prepare;
  }

  start(): void {
    this.#publish().catch((error: unknown) => this.#warn("failed to publish", error));
  }

  get isPublished(): boolean {
    return this.#isPublished;
  }

  /** Resolves when this member has applied its own attributes. */
  async whenPublished(): Promise<void> {
    if (!this.#isPublished) await new Promise<void>((resolve) => this.#onPublished.push(resolve));
  }

  #warn(message: string, error: unknown): void {
    this.#context.logger.log("warn", message, { error: errorText(error) });
  }

  async #publish(): Promise<void> {
    const { options, localId, logger, clusterId, requestTimeoutMs } = this.#context;
    while (!this.#context.serviceTasks.isStopped) {
      try {
        await this.#publishOnce();
        this.#isPublished = true;
        for (const resolve of this.#onPublished.splice(0)) resolve();
        logger.log("info", "published local member to cluster through raft", {
          "local-member-id": hexId(localId),
          "local-member-attributes": `{Name:${options.name} ClientURLs:[${options.advertiseClientUrls.join(" ")}]}`,
          "cluster-id": hexId(clusterId),
          "publish-timeout": `${requestTimeoutMs / 1000}s`,
        });
        return;
      } catch (error) {
        if (this.#context.serviceTasks.isStopped || (error instanceof KvError && error.code === "stopped")) return;
        this.#warn("the cluster has not recorded this member's name and client URLs yet; retrying", error);
        await sleepOn(this.#context.clock, retryMs);
      }
    }
  }

  async #publishOnce(): Promise<void> {
    const { options, localId } = this.#context;
    // The members that elected the leader are running, so they can report their versions.
    await this.#leadership.whenLeaderKnown();
    await this.#whenJoined();
    await this.#prepare();
    const isV2 = await this.#needsV2Requests();
    if (isV2) {
      const urls = options.advertiseClientUrls.map(goString).join(",");
      const val = `{"name":${goString(options.name)},"clientURLs":[${urls}]}`;
      await this.#requests.proposeV2(`/0/members/${hexId(localId)}/attributes`, val);
      return;
    }
    const body = membershippb.encodeClusterMemberAttrSetRequest({
      memberId: localId,
      memberAttributes: { name: options.name, clientUrls: [...options.advertiseClientUrls] },
    });
    await this.#requests.proposeWithExtension(RequestKind.clusterMemberAttrSet, body, this.#extensionChange());
  }

  /** Waits until the entry that adds this member is applied here. Then the cluster version is known too. */
  async #whenJoined(): Promise<void> {
    while (!this.#context.serviceTasks.isStopped && this.#context.membership.get(this.#context.localId) === undefined) {
      await sleepOn(this.#context.clock, joinPollMs);
    }
  }

  async #needsV2Requests(): Promise<boolean> {
    if (excludesV2Requests(this.#context.membership.clusterVersion)) return false;
    const versions = await memberVersions(this.#context);
    return needsV2Requests(versions, this.#context.membership.clusterVersion);
  }
}
