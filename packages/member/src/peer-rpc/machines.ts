/** Asks other machines at their peer URLs. No method rejects. */
import {
  type Asked,
  Asker,
  brokenOff,
  type ClusterId,
  type Deadlines,
  type MemberId,
  shareOfCallMs,
  type Wait,
} from "@quorate/base";
import { type RemoteMember, toJson } from "@quorate/datadir";
import type {
  ClusterDirectory,
  ConnectionUse,
  IdentityAnswer,
  MemberPorts,
  RemoteCluster,
  RemoteVersions,
} from "../options.ts";
import type { LeftUrls } from "./left-urls.ts";
import { type OutdatedAnswer, outdatedSenderOf } from "./outdated.ts";
import { parseResponse, type QuestionKind, type RequestOf, type ResponseOf } from "./questions.ts";

type Urls = readonly string[];

/** `foreign`: the server does not know the question. It is etcd, the previous release, or another program. */
export type Heard<T> = Asked<T> | OutdatedAnswer | { readonly kind: "foreign" };

export interface How extends Wait {
  /** Which connection to use. Only a new one proves that an address works, and delivers an order at most once. */
  readonly over?: ConnectionUse;
}

export class Machines {
  readonly deadlines: Deadlines;
  readonly #clock: MemberPorts["clock"];
  readonly #directory: ClusterDirectory;
  readonly #asker: Asker;
  readonly #left: Pick<LeftUrls, "bars"> | undefined;
  readonly #members: () => readonly RemoteMember[];

  constructor(
    { clock, directory }: Pick<MemberPorts, "clock" | "directory">,
    deadlines: Deadlines,
    left?: Pick<LeftUrls, "bars">,
    members: () => readonly RemoteMember[] = () => [],
  ) {
    this.#members = members;
    this.#left = left;
    this.deadlines = deadlines;
    this.#clock = clock;
    this.#directory = directory;
    this.#asker = new Asker(clock, deadlines);
  }

  /**
   * The limit for questions on which a client's call waits. Each question gets its share of the time that is left then. A
   * hasty client cannot make a running member look silent, because no question gets less than a second.
   */
  whileClientWaits(deadlineMs: number | undefined): { readonly onceMs: number } {
    const clock = this.#clock;
    const { firstMs } = this.deadlines;
    return {
      get onceMs(): number {
        return Math.max(1000, Math.min(3 * firstMs, shareOfCallMs(deadlineMs, clock.nowMs())));
      },
    };
  }

  #ask<T>(urls: Urls, send: (deadlineMs: number) => Promise<Asked<T>>, wait: Wait | undefined): Promise<Asked<T>> {
    if (this.#left?.bars(urls) === true) return Promise.resolve(brokenOff("--peers does not lead there", false));
    return this.#asker.ask(urls.join(), send, wait);
  }

  async ask<Kind extends QuestionKind>(
    urls: Urls,
    kind: Kind,
    request: RequestOf<Kind>,
    how: How = {},
  ): Promise<Heard<ResponseOf<Kind>>> {
    const json = toJson({ [kind]: request });
    const member =
      urls.length > 1 ? this.#members().find(({ peerUrls }) => peerUrls.join() === urls.join()) : undefined;
    const send = (ms: number): Promise<IdentityAnswer> =>
      this.#directory.identity(urls, json, ms, how.over ?? "kept", member?.id);
    const result = await this.#ask(urls, send, how);
    if (result.kind !== "answer") return result;
    const { status, body } = result.value;
    // 400 means an unknown kind of request, except for handshakes, which each release with this path knows.
    if (status === 404 || (status === 400 && kind !== "handshake")) return { kind: "foreign" };
    if (status !== 200) return brokenOff(`it answers with the status ${status}`, true);
    return (
      outdatedSenderOf(body) ?? parseResponse(kind, body) ?? brokenOff("it is starting, waiting or stopping", true)
    );
  }

  members(urls: Urls, wait?: Wait): Promise<Asked<RemoteCluster>> {
    return this.#ask(urls, (ms) => this.#directory.members(urls, ms), wait);
  }

  versions(urls: Urls, wait?: Wait): Promise<Asked<RemoteVersions>> {
    return this.#ask(urls, (ms) => this.#directory.versions(urls, ms), wait);
  }

  runsAs(urls: Urls, who: { clusterId: ClusterId; memberId: MemberId }, wait?: Wait): Promise<Asked<boolean>> {
    return this.#ask(urls, (ms) => this.#directory.runsAs(urls, who, ms), wait);
  }
}
