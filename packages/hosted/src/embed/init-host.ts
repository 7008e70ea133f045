/** Bootstraps a cluster from this thread. */
import { createHash } from "node:crypto";
import { silentLogger } from "@quorate/base";
import { InputError } from "@quorate/client";
import { initCluster, type InitResult } from "@quorate/machine";
import { NodeDisk } from "@quorate/platform";
import { ValueError } from "@quorate/config";
import { openInitBackup, openToolPorts, type PeerAccess } from "@quorate/daemon/start";

export class InitHost {
  async init(access: PeerAccess, from: string | undefined, timeoutMs: number): Promise<InitResult> {
    const ports = await openToolPorts(access).catch((error: unknown) => {
      throw error instanceof ValueError ? new InputError(error.message) : error;
    });
    const reading = {
      disk: new NodeDisk(),
      clock: ports.clock,
      logger: silentLogger,
      sha256: () => createHash("sha256"),
    };
    const backup = from === undefined ? undefined : await openInitBackup(from, false, reading);
    return await initCluster(ports, { timeoutMs, backup }).finally(() => backup?.close());
  }
}
