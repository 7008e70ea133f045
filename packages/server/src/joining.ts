/** What `quorate join` and `quorate start` add to the start of a server. */
import type { Logger, Scheduler } from "@quorate/base";
import type { Joiner, PeersPort } from "@quorate/member";
import type { CompleteFlags, ServerCommand, ServerConfig } from "./flags/index.ts";
import type { RemovedMember } from "./join/decisions.ts";
import type { TlsPolicies } from "./tls/policies.ts";

/** What the server offers before its member exists. */
export interface JoinParts {
  readonly config: ServerConfig;
  readonly logger: Logger;
}

/** What the ports of a waiting machine need. */
export interface StartParts extends JoinParts {
  readonly scheduler: Scheduler;
  readonly tls: TlsPolicies;
}

export interface ServerJoiner extends Joiner {
  /** Tells whether the cluster that has removed this member waits for this machine again. False if it does not answer. */
  isAddedAgain(clusterId: bigint, removed: RemovedMember): Promise<boolean>;
}

export interface Joining {
  /** Reads the settings with the defaults of the command. It may call `read` several times. */
  readCommand(read: (completeFlags: CompleteFlags) => ServerCommand): Promise<ServerCommand>;
  /** Replaces the files of the TLS flags, unless it returns undefined. */
  tls?(config: ServerConfig, logger: Logger): Promise<TlsPolicies> | undefined;
  joiner?(parts: JoinParts): ServerJoiner;
  peers?(config: ServerConfig): PeersPort;
  /** The machine has opened its ports, and waits for its cluster. */
  readonly onWaiting?: (() => void) | undefined;
  /** The member has begun to serve clients. */
  onServing?(): void;
}
