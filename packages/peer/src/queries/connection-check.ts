/** Tries a new connection to a peer. An open one outlives a broken name or certificate, and so hides it. */
import { errorText, timedOut, withoutOpensslPrefix } from "@quorate/base";
import { DeadlineError, Dialer, type DialSettings } from "../dialing/dialer.ts";

/** Returns the error, or an empty text if the URL has answered. */
export async function checkConnection(url: string, settings: DialSettings, timeoutMs: number): Promise<string> {
  const dialer = new Dialer({ ...settings, dialTimeoutMs: 0, closesConnections: true });
  try {
    await dialer.exchange(url, "GET", "/version", { timeoutMs, repeatable: false });
    return "";
  } catch (error) {
    if (error instanceof DeadlineError) return error.lookupText ?? timedOut(timeoutMs, false).why;
    return withoutOpensslPrefix(errorText(error));
  } finally {
    dialer.close();
  }
}
