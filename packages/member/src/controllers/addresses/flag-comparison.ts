import { ctlAdvice, shellWord } from "@quorate/api";
import { hexId, type LogLevel, noMember, LogThrottle } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import { memberIdFor } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import { memberCommand, label } from "../../membership/advice.ts";
import { viewOf } from "../../membership/2-decision/reconfiguration.ts";

/** The value of `--initial-advertise-peer-urls` if the operator has given none. */
export const defaultPeerUrl = "http://localhost:2380";
/** Without a leader, the stored members are compared after this number of election timeouts. */
const timeoutElections = 3;

type Listed = readonly [name: string, urls: readonly string[]];

const listText = (listed: readonly Listed[]): string =>
  listed.flatMap(([name, urls]) => urls.map((url) => `${name}=${url}`)).join(",");

/**
 * Compares the stored members with the flags after each start. The stored ones count, which surprises operators. It waits
 * until this member has caught up, because its log may lack an update that was made while it was down.
 */
export class FlagComparison {
  readonly #context: MemberContext;
  readonly #compareFromMs: number;
  readonly #logThrottle: LogThrottle;
  #isDone = false;

  constructor(context: MemberContext) {
    this.#context = context;
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs());
    this.#compareFromMs = context.clock.nowMs() + timeoutElections * context.options.electionMs;
  }

  onTick(isPublished: boolean): void {
    const { clock, localId, membership } = this.#context;
    if (this.#isDone || (!isPublished && clock.nowMs() < this.#compareFromMs)) return;
    const self = membership.get(localId);
    if (self === undefined || !(isPublished || this.#logThrottle.passes("flags"))) return;
    this.#isDone = isPublished;
    this.#compareMembers(self);
    this.#compareAddresses(self).catch((error: unknown) => this.#context.fail(error));
  }

  #log(level: LogLevel, message: string, stored: readonly MemberRecord[], flags: string, advice: string): void {
    this.#context.logger.log(level, message, {
      "local-member-id": hexId(this.#context.localId),
      stored: listText(stored.map(({ id, name, peerUrls }) => [name === "" ? hexId(id) : name, peerUrls])),
      flags,
      advice,
    });
  }

  #compareMembers(self: MemberRecord): void {
    const { membership, options } = this.#context;
    const members = membership.list();
    const strangers = [...options.initialCluster].filter(
      ([name, urls]) =>
        name !== options.name &&
        !members.some((member) => member.name === name || member.peerUrls.some((url) => urls.includes(url))),
    );
    // A member that has joined later does not know the IDs of the members in its flags.
    const mayBeRemoved = ([, urls]: Listed): boolean =>
      options.initialClusterState === "existing"
        ? membership.removedCount > 0
        : membership.isRemoved(memberIdFor(urls, options.initialClusterToken));
    const unknown = strangers.filter((listed) => !mayBeRemoved(listed));
    const flags = `--initial-cluster=${listText([...options.initialCluster])}`;
    const counts = "The stored members count; --initial-cluster describes only a first start.";
    const [first] = unknown;
    if (first === undefined) {
      const advice = `${counts} Remove ${listText(strangers)} from it.`;
      if (strangers.length > 0) this.#log("info", "--initial-cluster names removed members", members, flags, advice);
      return;
    }
    const [name, urls] = first;
    const add = ctlAdvice(options.advertiseClientUrls.slice(0, 1), "member", "add", name, `--peer-urls=${urls.join()}`);
    const join = `stop ${name}, move its data directory away and keep it, run ${add}, and start it with the flags that this prints`;
    if (members.length > 1) {
      const advice = `${counts} This cluster does not have ${listText(unknown)}. To add them, one after the other: ${join}.`;
      this.#log("warn", "--initial-cluster names members that are not in this cluster", members, flags, advice);
      return;
    }
    const advice =
      `${counts} --data-dir ${shellWord(options.dataDir)} belongs to a cluster whose only member is ${label(self)}, so it shares ` +
      `no data with ${listText(unknown)}. To get one cluster, choose the one member whose data stays. If it is this one: ${join}. ` +
      "Repeat that for each other member.";
    this.#log(
      "warn",
      "this member is a cluster of its own, although --initial-cluster names others",
      members,
      flags,
      advice,
    );
  }

  async #compareAddresses(self: MemberRecord): Promise<void> {
    const { peerRpc, localId, membership, options } = this.#context;
    const differ = async (a: readonly string[], b: readonly string[]): Promise<boolean> =>
      a.join() !== b.join() && !(await peerRpc.sameUrls(a, b)).same;
    const advertised = options.advertisePeerUrls;
    // `AddressChange` acts on a list that fits this member, and says what it cannot do.
    const listed = options.initialCluster.get(options.name) ?? [];
    if (options.addressesChanged === true && !(await differ(advertised, listed))) return;
    const moved: MemberRecord[] = [];
    for (const member of membership.list()) {
      const urls = options.initialCluster.get(member.name);
      if (member.id !== localId && urls !== undefined && (await differ(urls, member.peerUrls))) moved.push(member);
    }
    const all = "start each member with the new --initial-cluster and --addresses-changed";
    if (advertised.join() !== defaultPeerUrl && (await differ(advertised, self.peerUrls))) {
      const update = memberCommand(viewOf(this.#context), "update", self, `--peer-urls=${advertised.join()}`);
      const one = `If only this member has moved, run ${update}.`;
      const several = `If the members have moved together, ${all}.`;
      const ways = moved.length > 0 || this.#context.lead === noMember ? `${several} ${one}` : one;
      const advice = `The stored URLs count: the other members call this one there. ${ways} Otherwise correct the flag.`;
      const flags = `--initial-advertise-peer-urls=${advertised.join()}`;
      this.#log("warn", "the stored peer URLs of this member differ from its flags", [self, ...moved], flags, advice);
    } else if (moved.length > 0) {
      const isLost = this.#context.lead === noMember;
      const next = isLost
        ? `If the members have moved together, ${all}.`
        : "Correct the flag, or update these members.";
      const flags = `--initial-cluster=${listText([...options.initialCluster])}`;
      const message = "the stored peer URLs of other members differ from --initial-cluster";
      this.#log(isLost ? "warn" : "info", message, moved, flags, `The stored URLs count. ${next}`);
    }
  }
}
