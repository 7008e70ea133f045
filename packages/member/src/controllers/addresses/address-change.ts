import { KvError } from "@quorate/api";
import { hexId, type Job, type LogFields, type MemberId, noMember, LogThrottle } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import type { MemberContext } from "../../context.ts";
import { checkPeer } from "../joining/peer-check.ts";
import { probe } from "../../membership/facts/address-probe.ts";
import { label } from "../../membership/advice.ts";
import { urlHolder } from "../../membership/2-decision/change-refusals.ts";
import type { MembershipChanges } from "../../membership/1-request/changes.ts";
import type { PeerUpdater } from "../../membership/4-effect/peer-updater.ts";

/** A member that is not found is reported after this number of election timeouts. Members start one after the other. */
const timeoutElections = 3;

/**
 * Returns another spelling of URLs, with a zero before the port. Members refuse a URL that another member has, but
 * compare only the texts. So two members can swap their addresses, and each step still names the right one.
 */
function respelled(urls: readonly string[], id: MemberId): string[] {
  const unix = `unix://moving-${hexId(id)}:0`;
  return urls.map((url) => (url.startsWith("http") ? url.replace(/:(\d+)$/, ":0$1") : unix)).sort();
}

/**
 * Finds members at listed URLs, and records these URLs. `--addresses-changed` takes the list from `--initial-cluster`, and
 * `quorate start` from the own flags and the answers of the seed peers.
 *
 * ```
 * listed ──(it answers there with its ID and disk, and not at its stored URLs)──► found ──(a quorum)──► recorded
 * ```
 *
 * A found member is called at its new URLs at once, so that a leader can be elected. Nothing is recorded that has not
 * answered, so a wrong or outdated list does no harm.
 */
export class AddressChange {
  readonly #context: MemberContext;
  readonly #changes: Pick<MembershipChanges, "recordUrls">;
  readonly #peers: Pick<PeerUpdater, "redirect">;
  readonly #logThrottle: LogThrottle;
  readonly #startedMs: number;
  /** The entries of the list that still need something from this process. */
  readonly #listed: Map<string, readonly string[]>;
  /** One attempt at a time for each name. */
  readonly #job: Job<string>;

  constructor(
    context: MemberContext,
    changes: Pick<MembershipChanges, "recordUrls">,
    peers: Pick<PeerUpdater, "redirect">,
  ) {
    this.#context = context;
    this.#changes = changes;
    this.#peers = peers;
    this.#job = context.serviceTasks.job();
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs());
    this.#startedMs = context.clock.nowMs();
    this.#listed = new Map(context.options.addressesChanged === true ? context.options.initialCluster : []);
  }

  list(name: string, urls: readonly string[]): void {
    this.#listed.set(name, urls);
  }

  /** @param isPublished this member has caught up, so its stored members are the current ones. */
  onTick(isPublished: boolean): void {
    const { options } = this.#context;
    for (const [name, urls] of this.#listed) {
      this.#job.run(async () => {
        const isDone = await this.#attempt(name, urls, isPublished);
        if (isDone && this.#listed.get(name) === urls) this.#listed.delete(name);
        return isPublished ? options.electionMs : options.heartbeatMs;
      }, name);
    }
  }

  /** @returns whether nothing is left to do for this name. */
  async #attempt(name: string, urls: readonly string[], isPublished: boolean): Promise<boolean> {
    const { peerRpc, localId, membership, options } = this.#context;
    const isSelf = name === options.name;
    const member = isSelf ? membership.get(localId) : this.#listedAs(name, urls);
    if (member === undefined) {
      if (!isPublished && options.addressesChanged === true)
        this.#warnLater(name, urls, "no stored member has this name; correct --initial-cluster");
      return isPublished;
    }
    if (member.peerUrls.join() === urls.join()) {
      // The update may have arrived in a snapshot.
      if (!isSelf) this.#peers.redirect(member.id, undefined);
      return isPublished;
    }
    const isHalfRecorded = member.peerUrls.join() === respelled(urls, member.id).join();
    if (isSelf && !(await peerRpc.sameUrls(urls, options.advertisePeerUrls)).same) {
      const reason = `--initial-advertise-peer-urls is ${options.advertisePeerUrls.join()}; give both flags the URLs of this member`;
      this.#warn(name, urls, reason);
      return true;
    }
    const [listed, stored] = await Promise.all([
      probe(this.#context, member.id, urls),
      isSelf || isHalfRecorded ? undefined : probe(this.#context, member.id, member.peerUrls),
    ]);
    if (this.#context.serviceTasks.isStopped) return true;
    // The list is outdated, or the member has both addresses. It records its own URLs if it has this flag.
    if (stored?.answers === true) {
      this.#peers.redirect(member.id, undefined);
      return isPublished;
    }
    if (!listed.answers) {
      const flag = options.addressesChanged === true ? "--initial-cluster" : "its --initial-advertise-peer-urls";
      const reason = `member ${label(member)} does not answer there (${listed.why}); start it, or correct ${flag}`;
      if (listed.isOther) this.#warn(name, urls, reason);
      else this.#warnLater(name, urls, reason);
      return false;
    }
    if (!isSelf) this.#peers.redirect(member.id, urls);
    const isCounted =
      listed.handshake === undefined || isSelf || this.#context.identity.peer(member.id).trust === "trusted";
    return isPublished && isCounted && (await this.#record(member, urls));
  }

  /** A member that has never started has no name. It is taken to be at its stored URLs. */
  #listedAs(name: string, urls: readonly string[]): MemberRecord | undefined {
    const others = this.#context.membership.list().filter(({ id }) => id !== this.#context.localId);
    const named = others.find((member) => member.name === name);
    return named ?? others.find((member) => member.name === "" && member.peerUrls.join() === urls.join());
  }

  async #record({ id, name, peerUrls: before }: MemberRecord, urls: readonly string[]): Promise<boolean> {
    const { identity, localId, logger, membership, options } = this.#context;
    const isFree = urlHolder(membership.list(), urls, id) === undefined;
    const wanted = isFree ? urls : respelled(urls, id);
    // Another member has recorded something meanwhile.
    if (membership.get(id)?.peerUrls.join() !== before.join() || wanted.join() === before.join()) return false;
    try {
      // Nobody has typed the address that `quorate start` has chosen, so the others must confirm it.
      if (id === localId && options.addressesChanged !== true) await checkPeer(this.#context, urls, identity.runId);
      await this.#changes.recordUrls(id, wanted);
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      this.#warnLater(name, urls, `the URLs are not recorded yet: ${error.explanation ?? error.message}`);
      return false;
    }
    const fields = { "member-id": hexId(id), name, "old-peer-urls": [...before], "peer-urls": [...urls] };
    if (isFree) logger.log("info", "recorded the new peer URLs of a member", fields);
    return isFree;
  }

  #warnLater(name: string, urls: readonly string[], reason: string): void {
    const { clock, options } = this.#context;
    if (clock.nowMs() - this.#startedMs >= timeoutElections * options.electionMs) this.#warn(name, urls, reason);
  }

  #warn(name: string, urls: readonly string[], reason: string): void {
    if (this.#context.serviceTasks.isStopped || !this.#logThrottle.passes(`${name} ${reason}`)) return;
    const fields: LogFields = {
      name,
      "listed-peer-urls": [...urls],
      reason,
      "has-leader": this.#context.lead !== noMember,
    };
    const message =
      this.#context.options.addressesChanged === true
        ? "--addresses-changed cannot use an entry of --initial-cluster"
        : "cannot record the new address of a member";
    this.#context.logger.log("warn", message, fields);
  }
}
