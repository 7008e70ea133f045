/** What members tell each other about their disks and histories. It travels as JSON, with hexadecimal IDs. */
import { type ClusterId, type LogIndex, type MemberId, noMember, parseHexId, type Term } from "@quorate/base";
import { type Span, spansFromJson } from "@quorate/state";
import type { Incarnation, Position } from "../data-dir/identity-file.ts";
import type { Fields } from "../records/json.ts";
import { readBranch, type Branch, unknownBranch } from "./branch.ts";

/** What the sender of a card knows about its receiver. */
export interface Knowledge {
  readonly id: MemberId;
  readonly standing: "member" | "removed" | "unknown";
  /**
   * Whether the sender has a member with the ID of the receiver, or with its name and a URL of it. `started`: that member has
   * published. `awaited`: it is one of the first members, and has not.
   */
  readonly claim: "started" | "awaited" | "none";
  /** Where the sender calls the member with this ID. */
  readonly peerUrls: readonly string[];
  /** The last process of the receiver that the sender has met, or empty. */
  readonly runId: string;
  readonly disk: Incarnation | undefined;
  readonly isPublished: boolean;
  /** Whether the receiver is one of the first members, and has never published. */
  readonly isAwaitedInitialMember: boolean;
  /** The entry with which `--force-new-cluster` removed the receiver, or 0. */
  readonly forcedAt: LogIndex;
  /** The last committed entry that the receiver has acknowledged to the sender, as far as the sender remembers. */
  readonly acknowledged: LogIndex;
}

export interface Handshake {
  /** Names the process of the sender. Each of its Raft connections has this text too. */
  readonly runId: string;
  /** Later cards of a process have higher numbers. */
  readonly serial: number;
  readonly clusterId: ClusterId;
  readonly id: MemberId;
  readonly name: string;
  readonly zone: string;
  readonly peerUrls: readonly string[];
  readonly disk: Incarnation;
  /** Whether the sender has applied its own attributes. */
  readonly isPublished: boolean;
  /** Whether the sender has applied the publication of `disk`. */
  readonly isConfirmed: boolean;
  readonly term: Term;
  readonly lead: MemberId;
  readonly commit: LogIndex;
  readonly commitTerm: Term;
  readonly applied: LogIndex;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly revision: number;
  /** Whether clients have written keys, leases, users or roles. */
  readonly hasWrites: boolean;
  /** The last entry of a forced start or a recovery. Without one, it is 1 for a restored backup, and 0 otherwise. */
  readonly bootstrapIndex: LogIndex;
  /** The end of the log. For a copy that is still catching up, the end of the log that it needs. */
  readonly reach: Position;
  /** The lineage, up to `lastIndex`. */
  readonly spans: readonly Span[];
  /** The voters as applied, and after all entries of the log. */
  readonly voters: readonly MemberId[];
  readonly laterVoters: readonly MemberId[];
  /** Whether the configuration is joint, as applied or after an entry of the log. The lists then have both halves. */
  readonly isJoint: boolean;
  /** See `features.ts`. Undefined for a release whose cards do not list them. */
  readonly features: readonly string[] | undefined;
  /** Why the sender neither votes nor acknowledges. */
  readonly fence: string | undefined;
  readonly branch: Branch;
  /** Undefined if the sender does not know who is at the URL that it calls. */
  readonly about: Knowledge | undefined;
}

/** Tells whether the log has no entry of a leader. The first entries of a cluster have the term 1. */
export const isBlank = (handshake: Pick<Handshake, "lastTerm">): boolean => handshake.lastTerm <= 1;

/** Tells whether the directory is blank, and not a restored backup either. */
export const isEmpty = (handshake: Pick<Handshake, "lastTerm" | "hasWrites">): boolean =>
  isBlank(handshake) && !handshake.hasWrites;

/** Tells whether the sender is the only voter. */
export const isAlone = ({ voters, id }: Pick<Handshake, "id" | "voters">): boolean =>
  voters.length === 1 && voters[0] === id;

/** A learner never forgets its leader, so only the card of a voter shows a quorum. */
export const showsQuorum = ({ id, lead, voters }: Pick<Handshake, "id" | "lead" | "voters">): boolean =>
  lead !== noMember && voters.includes(id);

/** Sorts the newest log first. */
export const byNewestLog = (a: Handshake, b: Handshake): number => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex;

/** Returns the member in a badge, which is `<member>.<random>`. */
export const memberOfRunId = (runId: string): MemberId | undefined =>
  parseHexId(runId.split(".", 1).join("")) as MemberId | undefined;

const readDisk = (f: Fields): Incarnation => ({
  name: f.text("name"),
  generation: f.count("generation"),
  ...(f.has("copyGeneration") && { copyGeneration: f.count("copyGeneration") }),
});

export const readPosition = (f: Fields): Position => ({ term: f.count("term"), index: f.count("index") });

function readKnowledge(f: Fields): Knowledge {
  const standing = f.text("standing");
  // Version 0.1.0 sends no claim, and knows members only by their IDs.
  const claim = f.raw("claim") ?? (f.flag("isPublished") ? "started" : f.flag("isAwaitedFounder") && "awaited");
  return {
    id: f.id("id"),
    standing: standing === "member" || standing === "removed" ? standing : "unknown",
    claim: claim === "started" || claim === "awaited" ? claim : "none",
    peerUrls: f.has("peerUrls") ? f.texts("peerUrls") : [],
    runId: f.text("badge"),
    disk: f.optional("disk", readDisk),
    isPublished: f.flag("isPublished"),
    isAwaitedInitialMember: f.flag("isAwaitedFounder"),
    forcedAt: f.count("forcedAt"),
    acknowledged: f.count("acknowledged"),
  };
}

export const readHandshake = (f: Fields): Handshake => ({
  runId: f.text("badge"),
  serial: f.count("serial"),
  clusterId: f.id("clusterId") as bigint as ClusterId,
  id: f.id("id"),
  name: f.text("name"),
  zone: f.text("zone"),
  peerUrls: f.texts("peerUrls"),
  disk: f.object("disk", readDisk),
  isPublished: f.flag("isPublished"),
  isConfirmed: f.flag("isConfirmed"),
  term: f.count("term"),
  lead: f.id("lead"),
  commit: f.count("commit"),
  commitTerm: f.count("commitTerm"),
  applied: f.count("applied"),
  lastIndex: f.count("lastIndex"),
  lastTerm: f.count("lastTerm"),
  revision: f.count("revision"),
  hasWrites: f.flag("hasWrites") || f.count("revision") > 1,
  bootstrapIndex: f.has("foundedAt") ? f.count("foundedAt") : 0,
  reach: f.object("reach", readPosition),
  spans: spansFromJson(f.raw("spans")),
  voters: f.ids("voters"),
  laterVoters: f.ids("laterVoters"),
  isJoint: f.flag("isJoint"),
  features: f.raw("features") === undefined ? undefined : f.texts("features"),
  fence: f.raw("fence") === undefined ? undefined : f.text("fence"),
  branch: f.optional("side", readBranch) ?? unknownBranch(f.count("lastIndex")),
  about: f.optional("about", readKnowledge),
});
