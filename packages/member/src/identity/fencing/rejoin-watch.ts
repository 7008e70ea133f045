/**
 * Notices that an empty member with `--rejoin` has started under an outdated ID.
 *
 * If no peer answers at its start, an empty member derives its ID from the flags. But after a replacement or a
 * `member add`, the cluster has another ID at that address. Suppose that m2 was replaced once, and is wiped again while
 * m1 and m3 are down. m2 starts under its first ID. When m1 and m3 return, they report that this ID was removed. m2
 * would then exit for good, although the cluster still lists its successor.
 *
 * So while its directory is empty, m2 keeps asking the members in `--initial-cluster` which member has its name or
 * address. If a peer with a leader names another member ID or cluster ID, m2 restarts, discards the empty directory,
 * and rejoins.
 *
 * The price is a request to each peer twice a second. And a member that really was removed exits later, because it
 * first waits for these answers.
 */
import type { Job } from "@quorate/base";
import { holdsClientWrite, memberIdFor } from "@quorate/datadir";
import type { CoreContext } from "../../core-context.ts";
import type { Handshakes } from "../handshake/handshakes.ts";

const pauseMs = 500;

export class RejoinWatch {
  readonly #context: CoreContext;
  readonly #handshakes: Handshakes;
  readonly #onWrongId: (urls: readonly string[]) => void;
  readonly #isInitialMember: boolean;
  readonly #job: Job;
  #isAbsent = false;

  constructor(context: CoreContext, handshakes: Handshakes, onWrongId: (urls: readonly string[]) => void) {
    this.#context = context;
    this.#handshakes = handshakes;
    this.#onWrongId = onWrongId;
    this.#job = context.tasks.job();
    const { advertisePeerUrls, initialClusterToken } = context.options;
    this.#isInitialMember = context.localId === memberIdFor(advertisePeerUrls, initialClusterToken);
  }

  get #isWatching(): boolean {
    const { node, options, storage } = this.#context;
    const isEmpty = (node.termAt(node.lastIndex) ?? 0) <= 1 && !holdsClientWrite(storage.stateMachine, []);
    // Only an ID from the flags can be outdated. A member that has joined got its ID from the cluster.
    return options.rejoin === true && isEmpty && this.#isInitialMember;
  }

  /** Whether the removal of this member's ID may only mean that a successor has its address. */
  get mayHaveSuccessor(): boolean {
    return this.#isWatching && !this.#isAbsent;
  }

  onTick(): void {
    if (this.#isWatching) this.#job.run(() => this.#poll());
  }

  /** @returns the pause before the next round. */
  async #poll(): Promise<number> {
    const { clusterId, localId, rpc, options } = this.#context;
    const others = [...options.initialCluster].filter(([name]) => name !== options.name);
    const joiner = { name: options.name, peerUrls: options.advertisePeerUrls };
    const answers = await Promise.all(others.map(([, urls]) => rpc.call(urls, "find", joiner)));
    const findings = answers.map((answer) => (answer.kind === "answer" ? answer.value : undefined));
    const states = findings.flatMap((finding) => finding?.state ?? []);
    this.#isAbsent =
      states.length === 0
        ? this.#handshakes.all().some(({ runsEtcd }) => runsEtcd)
        : states.every((state) => state === "absent");
    const at = findings.findIndex((finding) => {
      if (finding === undefined || !finding.hasLeader || finding.state === "absent") return false;
      return finding.id !== localId || finding.clusterId !== clusterId;
    });
    const urls = others[at]?.[1];
    if (urls !== undefined && this.#isWatching) this.#onWrongId(urls);
    return pauseMs;
  }
}
