import type { Storage } from "../data-dir/index.ts";
import type { GivingWay } from "./identity/conflict-handler.ts";
import { writeEndedMark } from "../data-dir/ended-mark.ts";
import type { MemberOptions, MemberPorts } from "../options.ts";

/** Why a member stopped by itself. */
export type StopReason =
  /** `known`: the remaining members have confirmed that they know about the removal. */
  | { readonly kind: "removed"; readonly known: boolean }
  | { readonly kind: "fatal"; readonly error: unknown }
  | GivingWay;

type OnStop = (reason: StopReason) => void;

/** With `quorate start`, the process outlives a member that was removed. It then waits for a new place. */
export function stayingUp(
  { dataDir, name, advertisePeerUrls }: MemberOptions,
  { disk, logger }: MemberPorts,
  storage: Storage,
  onStop: OnStop,
): OnStop {
  return (reason) => {
    // The others may still need the vote of this member.
    if (reason.kind === "removed" && !reason.known) return onStop({ kind: "rejoin" });
    const isEnded = reason.kind === "conflict" ? reason.isFinal : reason.kind === "removed";
    if (!isEnded) return onStop(reason);
    logger.log("warn", "the cluster has gone on without this member; its files are kept", { "data-dir": dataDir });
    const { clusterId, memberId: id, machine, remotes } = storage;
    const contacts = [...machine.membership.list(), ...remotes].flatMap(({ peerUrls }) => peerUrls);
    writeEndedMark(disk, dataDir, {
      former: { clusterId, id },
      contacts,
      own: { name, peerUrls: advertisePeerUrls },
    }).then(
      () => onStop({ kind: "rejoin" }),
      (error: unknown) => onStop({ kind: "fatal", error }),
    );
  };
}
