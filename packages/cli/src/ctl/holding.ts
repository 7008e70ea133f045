/** The common part of `lock` and `elect`: hold a lock or a leadership until interrupted, or while a command runs. */
import type { ResponseHeader } from "@quorate/api";
import { AbortError, utf8Encode } from "@quorate/base";
import { Session, SessionLostError, type WaitOptions } from "@quorate/client";
import { CommandError, Exit, type Io } from "../io.ts";
import { goQuote } from "../print/go-text.ts";
import { rangePrintout } from "../print/kv-printouts.ts";
import { type Context, toCommandError } from "./context.ts";

/** A lock or a leadership. */
export interface Acquirable {
  readonly key: string;
  take(options: WaitOptions): Promise<ResponseHeader | undefined>;
  untilGone(signal: AbortSignal): Promise<void>;
}

/** The part of the TTL between SIGTERM and SIGKILL after a loss. The session ends so much before its lease. */
const margin = 0.1;

export interface HoldingOptions {
  readonly ttlSeconds: number;
  /** The command to run while the lock is held. If it is empty, quoratectl waits for SIGINT or SIGTERM. */
  readonly command: readonly string[];
  /** Prefix of the environment variables of the command: `ETCD_LOCK` for `ETCD_LOCK_KEY`. */
  readonly variables: string;
  /** The error message after the lock was lost. */
  readonly lost: string;
  make(session: Session): Acquirable;
}

function fired(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}

/**
 * Returns a signal that fires when the lock is lost, with the error as its reason. The next client gets the lock as soon
 * as the key is gone, even if the lease lives on. A refused watch counts as a loss, because it would hide one.
 */
function lossOf(session: Session, holding: Acquirable, released: AbortSignal): AbortSignal {
  const gone = new AbortController();
  const text = `The key ${goQuote(holding.key)} was deleted, or its lease has ended. Another client may hold it now.`;
  holding.untilGone(AbortSignal.any([released, session.signal])).then(
    () => gone.abort(new SessionLostError(text)),
    (error: unknown) => gone.abort(error),
  );
  return AbortSignal.any([session.signal, gone.signal]);
}

/** Runs the command. A loss or SIGTERM stops it. The terminal sends SIGINT to the command too. */
async function runWhileHeld(
  { command, variables, ttlSeconds }: HoldingOptions,
  held: { readonly key: string; readonly revision: number },
  io: Io,
  { lost, terminated }: { readonly lost: AbortSignal; readonly terminated: AbortSignal },
): Promise<number> {
  lost.throwIfAborted();
  const own = { [`${variables}_KEY`]: held.key, [`${variables}_REV`]: String(held.revision) };
  const kill = new AbortController();
  const running = io.run(command, own, { terminate: AbortSignal.any([lost, terminated]), kill: kill.signal });
  // oxlint-disable-next-line typescript/no-floating-promises -- it never rejects
  const killSoon = (): void => void io.sleep(margin * ttlSeconds * 1000, kill.signal).then(() => kill.abort());
  lost.addEventListener("abort", killSoon, { once: true });
  const end = await running.finally(() => kill.abort());
  lost.throwIfAborted();
  if (end.failure !== undefined) throw new CommandError(end.exitCode, end.failure);
  return Exit.success;
}

function toEnd(error: unknown, lost: string): CommandError {
  if (error instanceof SessionLostError) return new CommandError(Exit.error, lost, error.message);
  if (error instanceof AbortError) return new CommandError(Exit.error, "context canceled");
  return toCommandError(error);
}

/** Waits for the lock, then prints its key or runs the command. Releases the lock before it returns. */
export async function hold(c: Context, options: HoldingOptions): Promise<number> {
  const print = c.printer();
  const client = await c.lastingClient();
  const interrupted = new AbortController();
  const terminated = new AbortController();
  const released = new AbortController();
  const restore = c.io.onInterrupt((name) => {
    interrupted.abort();
    if (name === "SIGTERM") terminated.abort();
  });
  let session: Session | undefined;
  try {
    session = await Session.open(client, { ttlSeconds: options.ttlSeconds, margin, signal: interrupted.signal });
    const holding = options.make(session);
    const header = await holding.take({ signal: interrupted.signal });
    const lost = lossOf(session, holding, released.signal);
    if (options.command.length > 0) {
      const signals = { lost, terminated: terminated.signal };
      return await runWhileHeld(options, { key: holding.key, revision: header?.revision ?? 0 }, c.io, signals);
    }
    print(rangePrintout(await client.range({ key: utf8Encode(holding.key) }, { signal: interrupted.signal })));
    await fired(AbortSignal.any([interrupted.signal, lost]));
    if (interrupted.signal.aborted) return Exit.success;
    throw lost.reason;
  } catch (error) {
    throw toEnd(error, options.lost);
  } finally {
    released.abort();
    await session?.close();
    restore();
  }
}
