/** What the phases `opening` and `waiting-for-cluster` hand to each other. */
import type { FileLock } from "@quorate/base";
import type { FirstLogPlan, RemovalMarker } from "@quorate/datadir";
import type { Handshake, VacancyCondition, MemberOptions, Reservation } from "@quorate/member";
import type { StartCause, StartPorts } from "./start-ports.ts";

/** Why a directory runs no member. */
export interface Vacancy extends Partial<RemovalMarker> {
  readonly condition: VacancyCondition;
  /** Describes the condition to the operator. */
  readonly text: string;
  /** See `PeersFacts`. */
  readonly leaving?: Handshake;
}

export const emptyDirectory: Vacancy = { condition: "empty", text: "it is empty" };

/** One opening of a directory. */
export interface Opening {
  readonly options: MemberOptions;
  readonly ports: StartPorts;
  readonly cause: StartCause;
}

/** A directory that runs no member. Its lock lasts until the machine has opened its new log, or has stopped waiting. */
export interface VacantDirectory extends Opening {
  readonly vacancy: Vacancy;
  readonly lock: FileLock | undefined;
}

export interface Admission {
  readonly directory: VacantDirectory;
  /** The plan for a new log. The reservation if `quorate init` has bootstrapped the directory. */
  readonly plan: FirstLogPlan | Reservation;
}
