import { decodeOperation, encodeOperationRequest, isRunning, MembershipMethods, type Operation } from "@quorate/api";
import type { Caller } from "../caller.ts";
import { isTemporary } from "../errors.ts";
import { firstOf, throwIfAborted } from "../signals.ts";

const retryMs = 100;
const searchIntervalMs = 1000;
/** The watch fails if no member has served it for this time. */
const timeoutMs = 30_000;

/** Yields the messages of one stream. A slow loop gets only the newest one. */
async function* watchOnce(
  caller: Caller,
  id: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Operation, void, undefined> {
  const inbox: { newest?: Operation; error?: Error; isComplete?: true } = {};
  let wake = (): void => undefined;
  const set = (news: typeof inbox): void => {
    Object.assign(inbox, news);
    wake();
  };
  const listener = {
    leavesSilentMember: true,
    message: (message: Uint8Array) => set({ newest: decodeOperation(message) }),
    ended: (error: Error) => set({ error }),
    completed: () => set({ isComplete: true }),
  };
  const stream = caller.stream(MembershipMethods.watch, listener, []);
  const abandoned = firstOf(caller.closing, signal);
  abandoned.signal.addEventListener("abort", () => wake(), { once: true });
  // The operation may remove all members that this client knows.
  const search = (): void => void caller.findMembers().catch(() => undefined);
  const searches = caller.time.every(searchIntervalMs, search);
  try {
    search();
    stream.write(encodeOperationRequest({ id }));
    stream.end();
    for (;;) {
      throwIfAborted(signal);
      caller.throwIfClosed();
      const { newest, error, isComplete } = inbox;
      delete inbox.newest;
      if (newest !== undefined) yield newest;
      else if (error !== undefined) throw error;
      else if (isComplete) return;
      else {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    }
  } finally {
    searches.cancel();
    abandoned.release();
    stream.cancel();
  }
}

/** See `Membership.watch`. */
export async function* watchOperation(
  caller: Caller,
  firstId: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Operation, void, undefined> {
  let id = firstId;
  let failingSinceMs: number | undefined;
  for (; ; await caller.pause(retryMs, signal)) {
    try {
      if (caller.hasUser) await caller.logIn();
      for await (const operation of watchOnce(caller, id, signal)) {
        id = operation.id;
        failingSinceMs = undefined;
        yield operation;
        if (!isRunning(operation)) return;
      }
    } catch (error) {
      failingSinceMs ??= caller.nowMs();
      if (!isTemporary(error) || caller.nowMs() - failingSinceMs > timeoutMs) throw error;
    }
  }
}
