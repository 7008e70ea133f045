import { createHash } from "node:crypto";
import type { MemberPorts, WaitingHost } from "@quorate/member";

/** Returns the ports of a machine that waits. The network passes requests to `machine.waiting`. */
export function waitingPortsOf(machine: {
  waiting: WaitingHost | undefined;
  readonly seedPeers: readonly string[] | undefined;
}): Pick<MemberPorts, "listen" | "mode"> {
  const peers = { seedPeers: async () => machine.seedPeers ?? [], sha256: () => createHash("sha256") };
  return {
    mode: machine.seedPeers === undefined ? { kind: "flags" } : { kind: "start", peers },
    listen: async (host) => {
      machine.waiting = host;
      return {
        close: async () => {
          if (machine.waiting === host) machine.waiting = undefined;
        },
      };
    },
  };
}
