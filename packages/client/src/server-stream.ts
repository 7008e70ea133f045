import type { KvError } from "@quorate/api";
import { AbortError } from "@quorate/base";
import type { Caller } from "./caller.ts";
import { type ClientError, closedError } from "./errors.ts";
import { firstOf, throwIfAborted } from "./signals.ts";
import type { Fields } from "./transport.ts";

/** Number of messages that may wait for the reader. */
const waitingMax = 32;

/** Sends one request, and yields the responses in order. A slow loop holds back the server. */
export async function* receiveStream<Response>(
  caller: Caller,
  path: string,
  request: Uint8Array,
  decode: (message: Uint8Array) => Response,
  signal: AbortSignal | undefined,
  metadata: Fields = [],
): AsyncGenerator<Response, void, undefined> {
  throwIfAborted(signal);
  if (caller.hasUser) await caller.logIn();
  let waiting: Response[] = [];
  let end: { readonly error: KvError | ClientError | AbortError | undefined } | undefined;
  let wake = (): void => undefined;
  const finish = (error: KvError | ClientError | AbortError | undefined): void => {
    end ??= { error };
    wake();
  };
  const stream = caller.stream(
    path,
    {
      message: (message) => {
        waiting.push(decode(message));
        if (waiting.length >= waitingMax) stream.pause();
        wake();
      },
      ended: finish,
      completed: () => finish(undefined),
    },
    metadata,
  );
  const abandoned = firstOf(caller.closing, signal);
  const abort = (): void => {
    // The reader may never come back.
    stream.cancel();
    waiting = [];
    // Messages were dropped, so the reader must get an error, even if the stream has ended well.
    if (end?.error === undefined) end = undefined;
    finish(caller.isClosed ? closedError() : new AbortError("the call was aborted", { cause: signal?.reason }));
  };
  abandoned.signal.addEventListener("abort", abort, { once: true });
  try {
    stream.write(request);
    stream.end();
    for (;;) {
      const messages = waiting;
      waiting = [];
      yield* messages;
      if (waiting.length > 0) continue;
      if (end?.error !== undefined) throw end.error;
      if (end !== undefined) return;
      await new Promise<void>((resolve) => {
        wake = resolve;
        // This may deliver the rest of the stream at once.
        stream.resume();
      });
    }
  } finally {
    abandoned.release();
    stream.cancel();
  }
}
