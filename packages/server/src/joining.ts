/** What `quorate join` adds to the start of a server. */
import type { Logger } from "@quorate/base";
import type { Joiner } from "@quorate/member";
import type { Listening } from "@quorate/peer";
import type { CompleteFlags, ServerCommand, ServerConfig } from "./flags/index.ts";
import type { RemovedMember } from "./join/decisions.ts";

/** What the server offers before its member exists. */
export interface JoinParts {
  readonly config: ServerConfig;
  readonly logger: Logger;
  /** Opens the peer ports, and answers with `token` there. */
  listen(token: string): Promise<Listening>;
  /** Calls the advertised peer URLs from this machine. Returns why that fails, or an empty text. */
  whyUnreachable(token: string): Promise<string>;
}

export interface ServerJoiner extends Joiner {
  /** Tells whether the cluster that has removed this member waits for this machine again. False if it does not answer. */
  isAddedAgain(clusterId: bigint, removed: RemovedMember): Promise<boolean>;
}

export interface Joining {
  /** Reads the settings with the defaults of `quorate join`. It may call `read` several times. */
  readCommand(read: (completeFlags: CompleteFlags) => ServerCommand): Promise<ServerCommand>;
  joiner(parts: JoinParts): ServerJoiner;
}
