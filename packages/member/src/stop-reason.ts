import { DiskError } from "@quorate/base";
import { type Storage, toJson, writeRemovalMarker } from "@quorate/datadir";
import type { Handshake } from "./peer-rpc/handshake.ts";
import type { MemberOptions, MemberPorts } from "./options.ts";

/** Why a member stops for another disk or timeline. */
export type SelfStop =
  /** `isFinal`: the member was removed, so a supervisor must not start it again. */
  | { readonly kind: "conflict"; readonly message: string; readonly isFinal: boolean }
  /** The process starts the member again, for example as a new one. `once` applies to that start only. */
  | { readonly kind: "rejoin"; readonly once?: Partial<MemberOptions> };

/** Why a member stopped by itself. */
export type MemberStopReason =
  /** `known`: the remaining members have confirmed that they know about the removal. */
  | { readonly kind: "removed"; readonly known: boolean }
  | { readonly kind: "fatal"; readonly error: unknown }
  | SelfStop;

type OnStop = (reason: MemberStopReason) => void;

const isDeleted = (error: unknown): boolean => error instanceof DiskError && ["ENOENT", "ESTALE"].includes(error.code);

/** With `quorate start`, the process outlives a member that was removed. It then waits to join again. */
export function stayingUp(
  { disk, logger, peers }: MemberPorts,
  storage: Storage,
  lastHandshake: () => Handshake,
  onStop: OnStop,
): OnStop {
  const { dataDir, name, advertisePeerUrls } = storage.options;
  return (reason) => {
    const isEnded = reason.kind === "conflict" ? reason.isFinal : reason.kind === "removed";
    // A script may delete the files while the removed member is still stopping.
    const isCleared =
      reason.kind === "fatal" && isDeleted(reason.error) && storage.stateMachine.membership.isRemoved(storage.memberId);
    if (!isEnded && !isCleared) return onStop(reason);
    const former = { clusterId: storage.clusterId, id: storage.memberId };
    if (peers?.memory !== undefined) peers.memory.removed = former;
    // The others may still need the vote of this member.
    if (reason.kind === "removed" && !reason.known) return onStop({ kind: "rejoin" });
    logger.log("warn", "the cluster has gone on without this member; its files are kept", { "data-dir": dataDir });
    const { stateMachine, remotes } = storage;
    const seedPeers = [...stateMachine.membership.list(), ...remotes].flatMap(({ peerUrls }) => peerUrls);
    writeRemovalMarker(disk, dataDir, {
      former,
      seedPeers,
      handshake: toJson(lastHandshake()),
      own: { name, peerUrls: advertisePeerUrls },
    }).then(
      () => onStop({ kind: "rejoin" }),
      // After an exit, a supervisor would start a process that knows of no removal.
      (error: unknown) => onStop(isDeleted(error) ? { kind: "rejoin" } : { kind: "fatal", error }),
    );
  };
}
