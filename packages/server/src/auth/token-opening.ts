/** Reads the keys in `--auth-token` at the start. An unusable key stops the start only if users need it. */
import type { Clock, Logger } from "@quorate/base";
import { BootError } from "@quorate/datadir";
import { readBytes } from "@quorate/platform";
import type { AuthStore } from "@quorate/state";
import type { ServerConfig } from "@quorate/config";
import type { JwtTokens } from "./jwt.ts";

/** Undefined with simple tokens. */
export type OpenedTokens = JwtTokens | BootError | undefined;

export async function openTokens({ authToken }: ServerConfig, clock: Clock): Promise<OpenedTokens> {
  if (authToken.kind !== "jwt") return undefined;
  const { openJwt } = await import("./jwt.ts");
  return await openJwt(authToken.options, readBytes, () => clock.wallMs()).catch((error: unknown) => {
    if (error instanceof BootError) return error;
    throw error;
  });
}

/** @throws BootError if the key is unusable, and authentication is enabled. */
export function checkTokens(tokens: OpenedTokens, auth: AuthStore, logger: Logger): void {
  if (!(tokens instanceof BootError)) return;
  if (auth.isEnabled) throw tokens;
  const advice = "correct the flag before you enable authentication";
  logger.log("warn", "nobody can log in at this member", { error: tokens.message, advice });
}
