/** What `quorate join` adds to the start of a server. */
import type { Logger } from "@quorate/base";
import type { Joiner } from "@quorate/member";
import type { Listening } from "@quorate/peer";
import type { CompleteFlags, ServerConfig } from "./flags/index.ts";

/** What the server offers before its member exists. */
export interface JoinParts {
  readonly config: ServerConfig;
  readonly logger: Logger;
  /** Opens the peer ports, and answers with `token` there. */
  listen(token: string): Promise<Listening>;
  /** Calls the advertised peer URLs from this machine. Returns why that fails, or an empty text. */
  whyUnreachable(token: string): Promise<string>;
}

export interface Joining {
  readonly completeFlags: CompleteFlags;
  joiner(parts: JoinParts): Joiner;
}
