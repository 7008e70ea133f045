import { editText, isByPolicy, newApplyRequest, newMemberEdit } from "@quorate/api";
import { noMember } from "@quorate/base";
import { expect } from "vitest";
import type { MemberOptions } from "../options.ts";
import type { Member } from "../member.ts";
import { Node, MemoryCluster } from "./cluster.ts";

/** The letter of a name is its zone, and `m` has none. Members in the zone `s` are standbys. */
export class MachineSet extends MemoryCluster {
  static async of(
    voters: string,
    settings: string,
    spares = "",
    overrides: Partial<MemberOptions> = {},
  ): Promise<MachineSet> {
    const site = new MachineSet({ overrides });
    for (const name of voters.split(" ")) site.add(name);
    for (const name of voters.split(" ")) await site.boot(name);
    await site.clock.until(() => site.up().every(({ publisher }) => publisher.isPublished));
    await site.settle(site.lead.leadership.transferTo(site.up()[0]?.id ?? noMember));
    if (settings !== "") await site.set(settings);
    for (const name of spares.split(" ").filter(Boolean)) await site.join(name);
    return site;
  }

  get lead(): Member {
    return this.leader() ?? expect.unreachable("no leader");
  }

  get voters(): string {
    return this.lead.stateMachine.membership
      .list()
      .flatMap(({ name, isLearner }) => (isLearner ? [] : name))
      .sort()
      .join(" ");
  }

  get actions(): string[] {
    return this.lead.operations.stored
      .filter(isByPolicy)
      .map(({ plan, state, reason }) => `${plan?.edits.map(editText).join(" ")}: ${state}: ${reason}`);
  }

  add(name: string): Node {
    const node = new Node(name);
    node.overrides = { zone: name.charAt(0).replace("m", ""), reserve: name.startsWith("s") ? "standby" : "spare" };
    this.nodes.set(name, node);
    return node;
  }

  async join(
    name: string,
    add: (urls: string[]) => Promise<unknown> = (urls) => this.lead.changes.addSpare(urls),
  ): Promise<Member> {
    await this.settle(add([this.add(name).url]));
    await this.clock.advance(100);
    const member = await this.boot(name, "existing");
    await this.clock.advance(1500);
    return member;
  }

  /** Starts new machines, and waits until they are ready. */
  async arrive(...names: string[]): Promise<void> {
    const ready: Promise<void>[] = [];
    for (const name of names) {
      await this.settle(this.lead.changes.addSpare([this.add(name).url]));
      await this.clock.advance(20);
      ready.push((await this.boot(name, "existing")).whenReady());
    }
    await this.settle(Promise.all(ready));
  }

  /** Shuts these members down gracefully, and at the same time. */
  async stop(...names: string[]): Promise<void> {
    const stop = async (node: Node): Promise<void> => {
      const member = node.running;
      await member.transferVoteAndLeadership();
      node.member = undefined;
      await member.stop();
    };
    await this.settle(Promise.all(names.map((name) => stop(this.node(name)))));
  }

  async set(text: string): Promise<void> {
    const settings = text
      .split(" ")
      .map((word) => word.split("="))
      .map(([name = "", value = ""]) => ({ name, value }));
    await this.settle(this.lead.settings.set(settings));
  }

  async apply(text: string): Promise<void> {
    const edits = text
      .split(", ")
      .map((one) => one.split(" "))
      .map(([action = "", member = ""]) => ({ ...newMemberEdit(), action, member }));
    const id = `op${this.lead.lastIndex}`;
    await this.settle(this.lead.operations.apply({ ...newApplyRequest(), id, edits, allowLowerTolerance: true }));
    await this.clock.advance(2000);
  }
}
