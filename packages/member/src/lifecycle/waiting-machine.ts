/** A machine with `quorate start` that runs no member. It answers on its peer port, and collects the facts for its start. */
import { hexId } from "@quorate/base";
import { whyNotAside } from "../data-dir/setting-aside.ts";
import { Fields, readCard, toJson } from "../asking/card.ts";
import type { Applicant } from "../asking/rejoin-messages.ts";
import type { LeaseAnswer, MemberOptions, MemberPorts, PeersPort, WaitingHost } from "../options.ts";
import type { EndedMark } from "../data-dir/ended-mark.ts";
import { readPledge } from "../asking/founding.ts";
import { type Reply, sleep } from "./orders.ts";
import type { PeersFacts } from "./peers-verdict.ts";
import { Pledges } from "./pledges.ts";
import { type At, callersMax, type Condition, survey, type WaitingReport } from "../asking/reports.ts";

export interface IdleDirectory extends Partial<EndedMark> {
  readonly condition: Condition;
  /** For the operator. */
  readonly text: string;
}

/** The directory of a machine that waits. */
export interface WatchedDirectory extends IdleDirectory {
  /** Looks at the disk again. True if the condition may no longer hold, for example after a volume was mounted. */
  hasChanged(): boolean;
}

/** The wait has ended, because the directory must be judged again. */
export class DirectoryChanged extends Error {}

export class WaitingMachine implements WaitingHost {
  reason = "It is asking its contacts.";
  readonly pledges: Pledges;
  readonly directory: WatchedDirectory;
  readonly applicant: Applicant;
  readonly #options: MemberOptions;
  readonly #ports: MemberPorts;
  readonly #peers: PeersPort;
  readonly #token: string;
  #contacts: readonly string[];
  /** The URLs of members that have called here, or that a former member knew. `--peers` may not have them. */
  #callers: readonly string[];

  /** @param contacts the first result of `peers.contacts`. `quorate init` must learn them from the first report on. */
  constructor(
    options: MemberOptions,
    ports: MemberPorts & { readonly peers: PeersPort },
    directory: WatchedDirectory,
    contacts: readonly string[],
  ) {
    this.#options = options;
    this.#ports = ports;
    this.#peers = ports.peers;
    this.#contacts = contacts;
    this.#callers = directory.contacts ?? [];
    this.#token = hexId(ports.random.u64());
    this.directory = directory;
    this.pledges = new Pledges(options, ports, ports.peers);
    const start = { token: this.#token, former: directory.former, rejoinsRemoved: ports.peers.rejoinsRemoved };
    this.applicant = {
      name: options.name,
      peerUrls: options.advertisePeerUrls,
      start,
      isStandby: options.reserve === "standby",
    };
  }

  /** Ends a wait early, with undefined, when `quorate init` has decided. */
  #unlessDecided<T>(wait: () => Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      if (this.pledges.pledge?.isDecided === true) return resolve(undefined);
      this.pledges.onDecided = () => resolve(undefined);
      wait().then(resolve, reject);
    });
  }

  async #askContacts(): Promise<At[]> {
    this.#contacts = await this.#peers.contacts();
    const founders = this.pledges.pledge?.founders.flatMap(({ peerUrls }) => peerUrls) ?? [];
    return await survey(this.#ports.directory, [...this.#contacts, ...this.#callers, ...founders], {
      applicant: this.applicant,
    });
  }

  /** @throws DirectoryChanged */
  async facts(): Promise<PeersFacts> {
    const reports = (await this.#unlessDecided(() => this.#askContacts())) ?? [];
    if (this.directory.hasChanged()) throw new DirectoryChanged();
    return {
      line: "start",
      condition: this.directory.condition,
      name: this.#options.name,
      peerUrls: this.#options.advertisePeerUrls,
      pledge: this.pledges.pledge,
      isInitActive: this.pledges.isActive,
      asideObstacle: whyNotAside(this.#ports.disk, this.#options.dataDir),
      reports,
    };
  }

  async pause(reason: string): Promise<void> {
    this.reason = reason;
    this.pledges.isApplying = false;
    await this.#unlessDecided(() => sleep(this.#ports.clock, Math.min(1000, this.#options.electionMs)));
  }

  #report(): WaitingReport {
    const { name, zone = "", reserve, advertisePeerUrls: peerUrls } = this.#options;
    const [{ condition }, { pledge }] = [this.directory, this.pledges];
    return {
      kind: "waiting",
      token: this.#token,
      name,
      zone,
      isStandby: reserve === "standby",
      peerUrls,
      contacts: [...this.#contacts, ...this.#callers],
      condition,
      pledge,
    };
  }

  #obey(f: Fields): Promise<Reply> | undefined {
    if (this.directory.condition !== "empty") return undefined;
    return (
      f.optional("pledge", (one) => this.pledges.accept(readPledge(one), one.id("replaces"))) ??
      f.optional("seal", (one) => this.pledges.seal(one.id("id"), one.text("sha256"))) ??
      f.optional("found", (one) => this.pledges.decide(one.id("id")))
    );
  }

  /** Each request but those of `quorate init` gets the report. Its token proves the address. */
  async answer(body: string): Promise<string> {
    // For the caller, an answer without a report means that the machine is starting.
    if (this.directory.hasChanged()) return toJson({});
    const urls =
      Fields.parse(body, (fields) => fields.object("card", readCard).peerUrls) ??
      Fields.parse(body, (fields) => fields.object("report", (question) => question.texts("from"))) ??
      [];
    this.#callers = [...new Set([...this.#callers, ...urls])].slice(-callersMax);
    return toJson((await Fields.parse(body, (fields) => this.#obey(fields))) ?? this.#report());
  }

  async receive(piece: Uint8Array): Promise<LeaseAnswer> {
    const reply = await this.pledges.receive(piece);
    return reply.kind === "done" ? { status: 200, body: "" } : { status: 409, body: reply.why };
  }
}
