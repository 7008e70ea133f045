/** Tells the operator why the proxy cannot learn the members, and keeps the token of its own user valid. */
import { KvError } from "@quorate/api";
import { errorText } from "@quorate/base";
import type { ProxyContext } from "./context.ts";
import { isPermissionDenial } from "./permissions.ts";

const intervalMs = 2000;

/** Returns the advice if a call of a proxy or a gateway has failed for lack of a user. */
export function userAdvice(error: unknown): string | undefined {
  if (error instanceof KvError && error.code === "authFailed") return "correct --user or its password";
  if (!isPermissionDenial(error)) return undefined;
  return error.code === "permissionDenied"
    ? "give the user in --user the permission readwrite for the prefix"
    : "the cluster uses authentication, so add a user for this program, and name it in --user";
}

/** Reads the members again and again. Logs each new cause of a failure once. */
export function keepChecking(context: ProxyContext, lastAdvice = ""): void {
  const { client, clock, logger } = context;
  const again = (advice: string): void => void clock.startTimer(intervalMs, () => keepChecking(context, advice));
  client.memberList().then(
    () => again(""),
    (error: unknown) => {
      const ofUser = userAdvice(error);
      const advice = ofUser ?? "the proxy keeps running and tries again; check --endpoints and the certificates";
      const message = ofUser === undefined ? "cannot reach the cluster" : "cannot learn the members of the cluster";
      if (advice !== lastAdvice)
        logger.log("warn", message, { endpoints: client.endpoints, error: errorText(error), advice });
      again(advice);
    },
  );
}

/** For a proxy that has a certificate for the cluster, and asks its own clients for none. Only users can then keep strangers out. */
export function warnUnlessUsers({ client, logger }: ProxyContext): void {
  const warn = (): void =>
    logger.log("warn", "while authentication is off, anonymous clients of this proxy can read and change all data", {
      advice:
        "require their certificates with --cert-file, --key-file and --trusted-ca-file, or turn authentication on",
    });
  client.auth.status({ timeoutMs: intervalMs }).then(
    ({ enabled }) => enabled || warn(),
    (error: unknown) => userAdvice(error) ?? warn(),
  );
}
