/** The common part of `lock` and `elect`: hold a lock or a leadership until interrupted, or while a command runs. */
import type { ResponseHeader } from "@quorate/api";
import { AbortError, utf8Encode } from "@quorate/base";
import { Session, SessionLostError, type WaitOptions } from "@quorate/client";
import { CommandError, Exit, type Io } from "../io.ts";
import { type Context, toCommandError } from "./context.ts";

/** A lock or a leadership. */
export interface Acquirable {
  readonly key: string;
  take(options: WaitOptions): Promise<ResponseHeader | undefined>;
}

export interface HoldingOptions {
  readonly ttlSeconds: number;
  /** The command to run while the lock is held. If it is empty, quoratectl waits for SIGINT or SIGTERM. */
  readonly command: readonly string[];
  /** Prefix of the environment variables of the command: `ETCD_LOCK` for `ETCD_LOCK_KEY`. */
  readonly variables: string;
  /** The error message after the session was lost. */
  readonly lost: string;
  make(session: Session): Acquirable;
}

function fired(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}

/** Runs the command. A lost session or SIGTERM stops it. The terminal sends SIGINT to the command too. */
async function runWhileHeld(
  { command, variables, lost }: HoldingOptions,
  held: { readonly key: string; readonly revision: number },
  io: Io,
  signals: { readonly lost: AbortSignal; readonly terminated: AbortSignal },
): Promise<number> {
  const own = { [`${variables}_KEY`]: held.key, [`${variables}_REV`]: String(held.revision) };
  const end = await io.run(command, own, AbortSignal.any([signals.lost, signals.terminated]));
  if (signals.lost.aborted) throw new CommandError(Exit.error, lost);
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
  const printer = c.printer();
  const client = await c.lastingClient();
  const interrupted = new AbortController();
  const terminated = new AbortController();
  const restore = c.io.onInterrupt((name) => {
    interrupted.abort();
    if (name === "SIGTERM") terminated.abort();
  });
  let session: Session | undefined;
  try {
    session = await Session.open(client, { ttlSeconds: options.ttlSeconds, signal: interrupted.signal });
    const holding = options.make(session);
    const header = await holding.take({ signal: interrupted.signal });
    if (options.command.length > 0) {
      const signals = { lost: session.signal, terminated: terminated.signal };
      return await runWhileHeld(options, { key: holding.key, revision: header?.revision ?? 0 }, c.io, signals);
    }
    printer.get(await client.range({ key: utf8Encode(holding.key) }, { signal: interrupted.signal }));
    await fired(AbortSignal.any([interrupted.signal, session.signal]));
    if (interrupted.signal.aborted) return Exit.success;
    throw session.signal.reason;
  } catch (error) {
    throw toEnd(error, options.lost);
  } finally {
    await session?.close();
    restore();
  }
}
