/**
 * The life of a machine, from the start of its process to the exit.
 *
 * ```
 *         ┌─────────────────────────── restart(cause) ───────────────────────────┐
 *         ▼                                                                      │
 *  ┌► configuring ───────────────► opening ───────► running ────────────────► stopping ──► exited
 *  │      │                         │   ▲              │                         ▲
 *  │      │ no address    no member │   │ admitted     │ it was removed          │
 *  │      ▼ or volume               ▼   │              ▼                         │
 *  │  waiting-for-host       waiting-for-cluster    removed ─────────────────────┘
 *  │      │                         │
 *  └──────┴──── machine-changed ────┘
 * ```
 *
 * | phase | what the machine does |
 * | --- | --- |
 * | `configuring` | Prepares TLS. After a change of the machine, it first chooses its name, address and directory again |
 * | `waiting-for-host` | Lacks its address or a volume, and says so on its ports |
 * | `opening` | Locks and reads the directory, or creates the log of an admitted member. Then starts the member. Both steps can wait for the network |
 * | `waiting-for-cluster` | Has no member in its directory, and polls its peers until they admit it |
 * | `running` | Runs the member |
 * | `removed` | Marks the directory, or asks whether the member was added again |
 * | `stopping` | Closes the ports and the files |
 *
 * `opening` calls other machines in two cases. A log whose first start was interrupted is completed only after its peers have
 * answered (`unfinished-start.ts`). And before a member starts, it looks for a running original of its directory
 * (`duplicate-member-check.ts`).
 *
 * A failure or a shutdown leads to `exited` from each phase, through `stopping` if a member was started. Only `quorate start`
 * chooses its settings from the machine. In the other modes, a changed directory therefore leads back to `opening`.
 *
 * `next` has all transitions, and does no I/O. `supervisor.ts` does the work of each phase, which ends with one event.
 */
import { DiskError, InvariantError, type MemberId } from "@quorate/base";
import type { FormerMember } from "@quorate/datadir";
import type { MemberStopReason, RestartCause, StartMode } from "@quorate/member";
import type { StartCause } from "./start-ports.ts";
import type { Admission, VacantDirectory } from "./vacant-directory.ts";

type Restart = Extract<MemberStopReason, { kind: "restart" }>;

/** Why the process ends. */
export type MachineExit =
  | Exclude<MemberStopReason, Restart>
  | { readonly kind: "start-failed" | "serve-failed"; readonly error: unknown }
  | { readonly kind: "shutdown" };

export type MachinePhase =
  | { readonly kind: "configuring"; readonly cause: StartCause }
  | { readonly kind: "waiting-for-host"; readonly obstacle: string }
  | { readonly kind: "opening"; readonly cause: StartCause; readonly admission?: Admission }
  | { readonly kind: "waiting-for-cluster"; readonly cause: StartCause; readonly directory: VacantDirectory }
  | { readonly kind: "running" }
  /** `otherwise` follows unless the machine may become a member again. */
  | { readonly kind: "removed"; readonly otherwise: MemberStopReason }
  | { readonly kind: "stopping"; readonly next: MachineExit | Restart }
  | { readonly kind: "exited"; readonly exit: MachineExit };

/** What a process knows beyond its files. */
export interface MachineMemory {
  /** The last member that it has started. */
  readonly memberId: MemberId | undefined;
  /** One of its members has been ready for clients. */
  readonly hasServed: boolean;
  /** Keeps a removed member out, even after its files were deleted. */
  readonly removed: FormerMember | undefined;
}

export interface MachineState {
  readonly phase: MachinePhase;
  readonly memory: MachineMemory;
}

/** What the supervisor has observed of the machine when an event happened. */
export interface HostChange {
  /** Its name, its address or a mount no longer fits the settings. */
  readonly isOutdated: boolean;
  /** A mount hides the open files. */
  readonly isHidden: boolean;
}

export type MachineEvent =
  | { readonly kind: "configured"; readonly obstacle: string | undefined }
  | { readonly kind: "no-member"; readonly directory: VacantDirectory }
  | { readonly kind: "admitted"; readonly admission: Admission }
  | { readonly kind: "started"; readonly memberId: MemberId }
  /** `removed`: the removed member that a waiting machine still remembers. */
  | { readonly kind: "directory-changed"; readonly removed: FormerMember | undefined }
  | { readonly kind: "machine-changed" }
  | {
      readonly kind: "member-stopped";
      readonly reason: MemberStopReason;
      readonly member: FormerMember;
      /** The member has applied its own removal. */
      readonly isRemoved: boolean;
      readonly host: HostChange;
    }
  | { readonly kind: "added-again"; readonly removedId: MemberId }
  | { readonly kind: "stays-out" }
  | { readonly kind: "closed"; readonly hasServed: boolean; readonly isShutdown: boolean; readonly host: HostChange }
  | { readonly kind: "failed"; readonly error: unknown; readonly host: HostChange }
  | { readonly kind: "shutdown" };

export const initialMachineState: MachineState = {
  phase: { kind: "configuring", cause: { kind: "process-start" } },
  memory: { memberId: undefined, hasServed: false, removed: undefined },
};

const machineChanged: RestartCause = { kind: "machine-changed" };
const reconfiguring: MachinePhase = { kind: "configuring", cause: machineChanged };
const restartRemoved: Restart = { kind: "restart", cause: { kind: "removed" } };
const stopping = (next: MachineExit | Restart): MachinePhase => ({ kind: "stopping", next });
const exited = (exit: MachineExit): MachinePhase => ({ kind: "exited", exit });

const isDeleted = (error: unknown): boolean => error instanceof DiskError && ["ENOENT", "ESTALE"].includes(error.code);

/** After a mount, the member fails at its next new file. That is no reason to exit. */
const afterFatalError = (error: unknown, { isHidden }: HostChange): MachinePhase =>
  stopping(isHidden ? { kind: "restart", cause: machineChanged } : { kind: "fatal", error });

function afterMemberStop(
  mode: StartMode["kind"],
  memory: MachineMemory,
  { reason, member, isRemoved, host }: Extract<MachineEvent, { kind: "member-stopped" }>,
): MachineState {
  if (mode === "join" && reason.kind === "removed") return { phase: { kind: "removed", otherwise: reason }, memory };
  const isEnded =
    reason.kind === "removed" ||
    (reason.kind === "conflict" && reason.isFinal) ||
    // A script may delete the files while the removed member is still stopping.
    (reason.kind === "fatal" && isDeleted(reason.error) && isRemoved);
  if (mode !== "start" || !isEnded)
    return { phase: reason.kind === "fatal" ? afterFatalError(reason.error, host) : stopping(reason), memory };
  // With `quorate start`, the process outlives its member. If the others may still need its vote, it runs once more.
  const isNeeded = reason.kind === "removed" && !reason.known;
  return {
    phase: isNeeded ? stopping(restartRemoved) : { kind: "removed", otherwise: restartRemoved },
    memory: { ...memory, removed: member },
  };
}

/** Returns the state after `event`. @throws InvariantError if the work of this phase cannot end with that event. */
export function next(mode: StartMode["kind"], { phase, memory }: MachineState, event: MachineEvent): MachineState {
  const to = (phase: MachinePhase, learned?: Partial<MachineMemory>): MachineState => ({
    phase,
    memory: { ...memory, ...learned },
  });
  switch (phase.kind) {
    case "configuring":
      if (event.kind !== "configured") break;
      if (event.obstacle !== undefined) return to({ kind: "waiting-for-host", obstacle: event.obstacle });
      return to({ kind: "opening", cause: phase.cause });
    case "waiting-for-host":
      if (event.kind === "machine-changed") return to(reconfiguring);
      break;
    case "opening": {
      if (event.kind === "started") return to({ kind: "running" }, { memberId: event.memberId });
      if (event.kind !== "no-member") break;
      const { directory } = event;
      // A member that leaves its branch was not removed.
      const marked = directory.vacancy.leaving === undefined ? directory.vacancy.former : undefined;
      return to({ kind: "waiting-for-cluster", cause: phase.cause, directory }, { removed: marked ?? memory.removed });
    }
    case "waiting-for-cluster":
      if (event.kind === "admitted")
        return to({ kind: "opening", cause: phase.cause, admission: event.admission }, { removed: undefined });
      if (event.kind !== "directory-changed") break;
      // The former cause was about files that may be gone.
      return to(
        { kind: mode === "start" ? "configuring" : "opening", cause: machineChanged },
        { removed: event.removed },
      );
    case "running":
      if (event.kind === "member-stopped") return afterMemberStop(mode, memory, event);
      if (event.kind === "machine-changed") return to(stopping({ kind: "restart", cause: machineChanged }));
      if (event.kind === "failed") return to(stopping({ kind: "serve-failed", error: event.error }));
      if (event.kind === "shutdown") return to(stopping(event));
      break;
    case "removed":
      if (event.kind === "stays-out") return to(stopping(phase.otherwise));
      if (event.kind === "added-again") return to(stopping({ kind: "restart", cause: event }));
      // Deleted files need no marker. After an exit, a service manager would start a process that knows of no removal.
      if (event.kind === "failed" && mode === "start" && isDeleted(event.error)) return to(stopping(phase.otherwise));
      if (event.kind === "failed") return to(afterFatalError(event.error, event.host));
      if (event.kind === "shutdown") return to(stopping(event));
      break;
    case "stopping":
      if (event.kind === "failed") return to(exited({ kind: "fatal", error: event.error }));
      if (event.kind !== "closed") break;
      if (phase.next.kind !== "restart") return to(exited(phase.next));
      if (event.isShutdown) return to(exited({ kind: "shutdown" }));
      return to(event.host.isOutdated ? reconfiguring : { kind: "configuring", cause: phase.next.cause }, {
        hasServed: memory.hasServed || event.hasServed,
      });
    case "exited":
      break;
  }
  if (phase.kind !== "stopping" && phase.kind !== "exited") {
    // No member has been started.
    if (event.kind === "shutdown") return to(exited(event));
    if (event.kind === "failed") {
      const mayHelp = event.host.isOutdated && !(event.error instanceof InvariantError);
      return to(mayHelp ? reconfiguring : exited({ kind: "start-failed", error: event.error }));
    }
  }
  throw new InvariantError(`the event ${event.kind} has no place in the phase ${phase.kind}`);
}
