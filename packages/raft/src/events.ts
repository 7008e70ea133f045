import type { LogIndex, MemberId, Term } from "@quorate/base";
import type { ConfState, HardState } from "./types.ts";

export type CampaignCause = "timeout" | "requested" | "transfer";
export type CampaignObstacle = "notVoter" | "installingSnapshot" | "unappliedChange" | "fenced" | "lastTerm";
export type VoteRefusal = "oldTerm" | "hasLeader" | "alreadyVoted" | "logBehind" | "fenced";
/** Why a leader or a candidate becomes a follower. */
export type RetreatCause = "newerTerm" | "otherLeader" | "noQuorum" | "outvoted" | "mayNotCampaign";
/** Why no correct member can have sent a message. */
export type InputFault = "gap" | "termOrder" | "beyondLog" | "configuration" | "withoutReceiver" | "secondLeader";

/** What the core tells an operator. `term` is the member's term before the event; in `voted`, it is the candidate's. */
export type RaftEvent =
  | { readonly kind: "recovered"; readonly stored: HardState; readonly used: HardState }
  | { readonly kind: "campaignStarted"; readonly term: Term; readonly cause: CampaignCause }
  | { readonly kind: "campaignBlocked"; readonly term: Term; readonly obstacle: CampaignObstacle }
  | {
      readonly kind: "voted";
      readonly term: Term;
      readonly candidate: MemberId;
      readonly isPreVote: boolean;
      readonly refusal: VoteRefusal | undefined;
    }
  | { readonly kind: "elected"; readonly term: Term; readonly voters: readonly MemberId[] }
  | { readonly kind: "steppedDown" | "campaignEnded"; readonly term: Term; readonly cause: RetreatCause }
  | { readonly kind: "transferExpired"; readonly to: MemberId }
  | { readonly kind: "noLeader"; readonly term: Term; readonly dropped: "proposal" | "read" | "transfer" }
  | { readonly kind: "entriesLost"; readonly member: MemberId; readonly acknowledged: LogIndex }
  | { readonly kind: "inputIgnored"; readonly from: MemberId; readonly type: number; readonly fault: InputFault }
  | { readonly kind: "configured"; readonly config: ConfState };
