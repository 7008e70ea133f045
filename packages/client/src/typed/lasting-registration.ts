/** A registration with a session of its own, which it replaces after each loss. */
import { once } from "node:events";
import type { Session } from "../concurrency/session.ts";
import { within } from "../limits.ts";
import { firstOf } from "../signals.ts";
import type { Calls } from "./calls.ts";
import { type OnError, report } from "./handlers.ts";
import type { CallLimits } from "./input.ts";
import { beginInSession, closeSession } from "./leases.ts";
import { type InstanceRecord, type Registration, Registrations } from "./registrations.ts";

/** `signal` and `timeoutMs` limit the wait for the first registration. */
export interface RegisterOptions extends CallLimits {
  /** The instance of a crashed process stays for this time. Default: 15. */
  readonly ttlSeconds?: number | undefined;
  /** Receives each loss, each new refusal, and the first error of each outage. By default, they are warnings of the process. */
  readonly onError?: OnError | undefined;
}

export async function stayRegistered(
  calls: Calls,
  record: InstanceRecord,
  options: RegisterOptions,
): Promise<Registration> {
  const { onError } = options;
  const register = async (signal: AbortSignal): Promise<Session> => {
    const begun = await beginInSession(calls, options, signal, (session, orphanedKeys) =>
      new Registrations(calls, session, orphanedKeys).add(record, signal, { insists: true, onError }),
    );
    return begun.session;
  };
  let session = await within(calls, calls.withTimeout(options), register);
  let isLossReported = false;
  let replacing: Promise<void> | undefined;
  const over = new AbortController();
  const { signal, release } = firstOf(over.signal, calls.closing);
  const replace = async (): Promise<void> => {
    const lost = session;
    session = await register(signal);
    isLossReported = false;
    // The old lease may have outlasted an outage. It ends only now, so that followers see no gap.
    await closeSession(calls, lost);
  };
  const step = async (): Promise<"again"> => {
    if (!session.signal.aborted) await once(session.signal, "abort", { signal });
    if (!isLossReported) report(onError, session.signal.reason as Error);
    isLossReported = true;
    await (replacing = replace());
    return "again";
  };
  const end = async (): Promise<void> => {
    over.abort();
    release();
    await replacing?.catch(() => undefined);
    await closeSession(calls, session);
    calls.resources.delete(registration);
  };
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => (closed ??= end());
  const registration: Registration = { key: record.name, close, [Symbol.asyncDispose]: close };
  calls.resources.add(registration);
  calls.keepUp(signal, step, onError);
  return registration;
}
