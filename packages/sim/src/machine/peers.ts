import { createHash } from "node:crypto";
import type { PeersPort, WaitingHost } from "@quorate/member";

/** Returns the port of `quorate start`. The network passes requests to `machine.waiting`. */
export function peersOf(machine: { waiting: WaitingHost | undefined }, contacts: readonly string[]): PeersPort {
  return {
    contacts: async () => contacts,
    listen: async (host) => {
      machine.waiting = host;
      return {
        close: async () => {
          if (machine.waiting === host) machine.waiting = undefined;
        },
      };
    },
    sha256: () => createHash("sha256"),
  };
}
