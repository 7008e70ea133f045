/** Tries a new connection to a peer. An open one outlives a broken name or certificate, and so hides it. */
import { errorText, withoutOpensslPrefix } from "@quorate/base";
import { Dialer, type DialSettings } from "../dialing/dialer.ts";

/** The dial ends first, because only its error can name DNS. Doctor waits three seconds. */
const dialTimeoutMs = 1200;
const timeoutMs = 1600;

/** Returns the error, or an empty text if the URL has answered. */
export async function checkConnection(url: string, settings: DialSettings): Promise<string> {
  const dialer = new Dialer({ ...settings, dialTimeoutMs, closesConnections: true });
  try {
    await dialer.exchange(url, "GET", "/version", { timeoutMs, repeatable: false });
    return "";
  } catch (error) {
    return withoutOpensslPrefix(errorText(error));
  } finally {
    dialer.close();
  }
}
