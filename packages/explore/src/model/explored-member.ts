import type { MemberId } from "@quorate/base";
import type { DiskRecord } from "@quorate/datadir";
import { type Message, MessageType } from "@quorate/raft";
import { automaticExit, changeNamed, idAtPosition, putData } from "./changes.ts";
import { commitsAfterCrash, disksDuring, firstDisk, type StoredState } from "./disk.ts";
import { isRequest, type MemberInput, type Move, type Packet, packetOf } from "./inputs.ts";
import { RaftHost } from "./raft-host.ts";
import { handshakeOf, recordAfter, ReturnedDisk } from "./returned-disk.ts";
import { firstTerm, type Scope } from "./scope.ts";

/** The most batches that wait for a stalled disk. */
const unsyncedMax = 2;

const idsOf = ({ members }: Scope): MemberId[] => Array.from({ length: members }, (_, at) => idAtPosition(at));

function emptyDisk(scope: Scope): StoredState {
  const ids = idsOf(scope);
  const learners = ids.slice(scope.voters, scope.voters + (scope.learners ?? 0));
  return firstDisk({
    voters: ids.slice(0, scope.voters),
    learners,
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  });
}

/**
 * A machine with its process and its part of the network.
 *
 * Its *outbox* has the last request of each type for each peer. A request can arrive at any time, never, or several times.
 * It is lost when the next one replaces it, or when its sender leaves its role or its term.
 */
export class ExploredMember {
  host: RaftHost;
  /** Set after the member has lost data, unless the scope lacks fencing. */
  returned: ReturnedDisk | undefined;
  hasLostData = false;
  #outbox: Message[] = [];
  /** A message that the network has delayed, so that it can arrive at any later time. Or it will delay the next answer. */
  #late: Packet | "next answer" | undefined;
  /** The disk at the start of the run, if the scope rolls members back. */
  #copy: StoredState | undefined;

  private constructor(host: RaftHost) {
    this.host = host;
  }

  /** Returns the members of a healthy cluster that m1 leads. */
  static cluster(scope: Scope): ExploredMember[] {
    const members = idsOf(scope).map(
      (id) => new ExploredMember(new RaftHost(id, emptyDisk(scope), scope.preVote === true)),
    );
    const [first] = members as [ExploredMember];
    first.host.raw.campaign();
    const queue = first.host.drain();
    for (const message of queue) {
      const { host } = members.find((member) => member.host.raw.id === message.to) as ExploredMember;
      host.raw.step(message);
      queue.push(...host.drain());
    }
    for (const member of members) {
      member.#post([]);
      if (scope.loss === "rolled back") member.#copy = member.host.disk;
    }
    return members;
  }

  /** Returns what can reach other members now. */
  outbox(scope: Scope): Packet[] {
    const { returned } = this;
    const from = this.host.raw.id;
    const talksTo = (id: MemberId): boolean => returned?.talksTo(id) ?? true;
    const calls = idsOf(scope).flatMap((to): Packet[] =>
      to !== from && returned?.calls(to) === true ? [{ kind: "call", from, to }] : [],
    );
    return [
      ...this.#outbox.filter(({ to }) => talksTo(to)).map(packetOf),
      ...calls,
      ...(typeof this.#late === "object" ? [this.#late] : []),
    ];
  }

  /** Returns the moves within the bounds on terms and logs. The search counts the faults. */
  moves(scope: Scope): Move[] {
    const { host } = this;
    const number = Number(host.raw.id);
    const moves: Move[] =
      host.raw.role === "leader" && (scope.proposers?.includes(number) ?? true) ? this.#leaderMoves(scope) : [];
    const mayCampaign = host.raw.role !== "leader" && (scope.candidates?.includes(number) ?? true);
    if (mayCampaign && host.raw.term < firstTerm + scope.terms) moves.push({ kind: "campaign" });
    if (host.hasWaitingChange) moves.push({ kind: "apply" });
    if ((scope.crasher ?? number) === number) {
      moves.push({ kind: host.unsynced === undefined ? "stall" : "sync" });
      disksDuring(host.disk, host.unsynced ?? []).forEach((disk, kept) => {
        for (const commit of commitsAfterCrash(disk)) moves.push({ kind: "crash", kept, commit });
      });
    }
    const mayLose = host.unsynced === undefined && (scope.loser ?? number) === number;
    if (scope.loss !== undefined && mayLose) moves.push({ kind: "loseDisk", loss: scope.loss });
    if (scope.hasLateMessage === true)
      moves.push(
        { kind: "delayAnswer" },
        ...this.#outbox.map((one): Move => ({ kind: "delay", request: packetOf(one) })),
      );
    return moves;
  }

  #leaderMoves(scope: Scope): Move[] {
    const { raw, log, unsynced } = this.host;
    const contents = log.map(({ content }) => content);
    const done = contents.filter((content) => !["put", "empty", automaticExit].includes(content));
    const plans = (scope.plans ?? []).filter((plan) => done.every((text, at) => plan[at] === text));
    const texts = new Set(plans.flatMap((plan) => plan[done.length] ?? []));
    const moves = [...texts].map((text): Move => ({ kind: "change", text }));
    if (contents.filter((content) => content === "put").length < scope.puts) moves.push({ kind: "put" });
    if (scope.hasSnapshot === true && raw.firstIndex === 2 && raw.applied > 2 && unsynced === undefined)
      moves.push({ kind: "compact" });
    return moves;
  }

  /**
   * Takes an input.
   *
   * @returns the answer to a request. After "outside", the run has left the scope, and the member must not be used.
   * @throws Error if an invariant fails.
   */
  take(input: MemberInput, scope: Scope): Packet | "outside" | undefined {
    const { host: hostBefore } = this;
    const before = this.#era;
    const result = this.#react(input, scope);
    if (result === "outside") return result;
    const sent = [...(Array.isArray(result) ? result : []), ...this.host.drain()];
    if ((this.host.unsynced?.length ?? 0) > unsyncedMax) return "outside";
    if (this.host !== hostBefore || this.#era !== before) this.#outbox = [];
    this.#post(sent);
    if (!Array.isArray(result)) return result;
    const answer = sent.find((message) => !isRequest(message));
    if (input.kind !== "message" || answer === undefined || !travels(answer, scope)) return undefined;
    if (this.#late !== "next answer") return packetOf(answer);
    this.#late = { ...packetOf(answer), isLate: true };
    return undefined;
  }

  get #era(): string {
    return `${this.host.raw.role} ${this.host.raw.term}`;
  }

  /** Puts the requests among `sent` into the outbox. A leader always has a current heartbeat in it. */
  #post(sent: readonly Message[]): void {
    this.host.raw.hurryHeartbeat();
    for (const request of [...sent, ...this.host.drain()].filter(isRequest)) {
      const others = this.#outbox.filter(({ to, type }) => to !== request.to || type !== request.type);
      this.#outbox = [...others, request];
    }
    this.#outbox.sort((a, b) => Number(a.to - b.to) || a.type - b.type);
  }

  /** @returns the messages that leave without the core's next batch, or a handshake. */
  #react(input: MemberInput, scope: Scope): Message[] | Packet | "outside" {
    const { host, returned } = this;
    const { raw } = host;
    switch (input.kind) {
      case "message":
        if (returned?.talksTo(input.from) === false) return [];
        if (returned?.isFenced === true) return returned.onMessage(input.message);
        raw.step(input.message);
        return [];
      case "call":
        // A member does this for each new process of a peer.
        raw.forgetProgress(input.from);
        return { kind: "handshake", from: raw.id, to: input.from, handshake: handshakeOf(host, input.from) };
      case "handshake":
        returned?.onHandshake(input.handshake);
        return [];
      case "campaign":
        raw.campaign();
        return [];
      case "put":
        raw.propose([putData]);
        return [];
      case "change": {
        // For a change that it refuses, the core appends an empty entry. A put has the same effect.
        const result = raw.proposeConfChange(changeNamed(input.text));
        return result.kind === "accepted" && result.replaced === undefined ? [] : "outside";
      }
      case "apply":
        host.applyChange();
        return [];
      case "compact":
        host.compact();
        return [];
      case "delay":
        this.#late = { ...input.request, isLate: true };
        return [];
      case "delayAnswer":
        this.#late = "next answer";
        return [];
      case "stall":
        host.unsynced = [];
        return [];
      case "sync":
        return host.sync();
      case "crash": {
        const disk = disksDuring(host.disk, host.unsynced ?? [])[input.kept] as StoredState;
        this.#restart({ ...disk, hardState: { ...disk.hardState, commit: input.commit } }, returned?.record, scope);
        return [];
      }
      case "loseDisk":
        this.hasLostData = true;
        this.#restart(
          this.#copy ?? emptyDisk(scope),
          scope.lacksFencing === true ? undefined : recordAfter(input.loss),
          scope,
        );
        return [];
    }
  }

  #restart(disk: StoredState, record: DiskRecord | undefined, scope: Scope): void {
    this.host = new RaftHost(this.host.raw.id, disk, scope.preVote === true);
    this.returned = record === undefined ? undefined : new ReturnedDisk(this.host, record, scope.asksOnce === true);
  }
}

/**
 * The plain answer to a heartbeat only lets the leader repeat an append, and the outbox does that anyway. So it is always
 * lost, except next to a late message.
 */
function travels({ type, context }: Message, scope: Scope): boolean {
  return type !== MessageType.heartbeatResp || context.length > 0 || scope.hasLateMessage === true;
}
