import { X509Certificate } from "node:crypto";
import type { CallerOptions } from "@quorate/client";
import { commonName } from "@quorate/platform";

/** Returns undefined for a simple token, which has no name. */
function userOfToken(token: string): string | undefined {
  try {
    const claims = Buffer.from(token.split(".")[1] ?? "", "base64url").toString();
    const { username } = JSON.parse(claims) as { readonly username?: unknown };
    return typeof username === "string" ? username : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the user that the cluster sees: that of the login or the token, or else that of the certificate. */
export function userOfOptions({ user, metadata, tls }: CallerOptions): string | undefined {
  if (user !== undefined) return user.name;
  const token = metadata?.find(([name]) => name === "token")?.[1];
  if (token !== undefined) return userOfToken(token);
  return tls?.cert === undefined ? undefined : commonName(new X509Certificate(tls.cert));
}
