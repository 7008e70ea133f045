/** A stream to one member. Its owner opens the next one if this one ends as resumable. */
import { type KvError, LeaseMethods, ProtoError, Status } from "@quorate/api";
import { type ClientError, noEndpointsError, toCallError } from "../errors.ts";
import { mayResume } from "../repeating.ts";
import { type Failure, type Fields, isLeaderField, type Stream } from "../transport.ts";
import type { Failover } from "./failover.ts";

/** Receives the messages of a stream. */
export interface CallerStreamListener {
  /** Ends the stream as resumable if its member stops answering while another one works. */
  readonly leavesSilentMember?: boolean;
  /** If this throws a ProtoError, the message is malformed, and the stream ends. */
  message(message: Uint8Array): void;
  /** `write` may be called again after it returned false. */
  drained?(): void;
  /**
   * Called once, as the last call.
   *
   * @param isResumable another member may serve the stream. The next stream uses the next endpoint.
   */
  ended(error: KvError | ClientError, isResumable: boolean): void;
  /** Called instead of `ended` when the server ended the stream without an error. */
  completed?(): void;
}

/** A stream to one member. After `cancel`, its listener is not called any more. */
export interface CallerStream extends Stream {
  /** Sends a read to the same member, as the same user. Returns undefined if it fails. */
  ask(path: string, message: Uint8Array): Promise<Uint8Array | undefined>;
  /** Cancels the stream because the member does not answer. The next stream uses the next endpoint. */
  abandon(): void;
}

/** What a stream needs of its client. */
export interface StreamOwner {
  readonly closing: AbortSignal;
  metadataWith(more: Fields): Fields;
}

/** Timeout of `ask`. */
const askTimeoutMs = 2000;

const streamEnded: Failure = {
  ok: false,
  status: Status.unavailable,
  message: "the server ended the stream",
  explanation: undefined,
  unsent: false,
};

const silent: Failure = { ...streamEnded, message: "the member does not answer" };

const malformed: Failure = {
  ok: false,
  status: Status.internal,
  message: "grpc: failed to unmarshal the received message",
  explanation: undefined,
  unsent: false,
};

/** Opens a stream at the current endpoint. */
export function openStream(
  owner: StreamOwner,
  failover: Failover,
  path: string,
  listener: CallerStreamListener,
  metadata: Fields,
): CallerStream {
  const { silence } = failover;
  const connection = failover.connections.current;
  if (connection === undefined) throw noEndpointsError();
  const needsLeader = metadata.some(isLeaderField);
  let cancelled = false;
  const end = (failure: Failure, isResumable: boolean): void =>
    listener.ended(toCallError(failure, connection.endpoint.text), isResumable);
  const stream = connection.transport.stream(path, owner.metadataWith(metadata), {
    message: (message) => {
      if (cancelled) return;
      silence.onAnswer(connection);
      failover.onAnswer(connection);
      if (needsLeader) failover.contact.onServed();
      try {
        listener.message(message);
      } catch (error) {
        if (!(error instanceof ProtoError)) throw error;
        cancel();
        end({ ...malformed, message: `${malformed.message}: ${error.message}` }, false);
      }
    },
    drained: () => {
      if (!cancelled) listener.drained?.();
    },
    ended: (outcome) => {
      if (cancelled) return;
      unfollow?.();
      if (outcome.ok && listener.completed !== undefined) {
        listener.completed();
        return;
      }
      const failure = outcome.ok ? streamEnded : outcome;
      const isResumable = mayResume(failure);
      if (isResumable) failover.onTrouble(connection);
      if (isResumable) failover.leave(connection, failure.unsent);
      end(failure, isResumable);
    },
  });
  const cancel = (): void => {
    cancelled = true;
    unfollow?.();
    stream.cancel();
  };
  const move = (): void => {
    if (cancelled) return;
    cancel();
    end(silent, true);
  };
  // Renewals lose nothing by a move, and their leases expire during a wait.
  const isUrgent = path === LeaseMethods.leaseKeepAlive;
  const unfollow = listener.leavesSilentMember === true ? silence.follow(connection, move, isUrgent) : undefined;
  return {
    write: (message) => {
      silence.onRequest(connection);
      return stream.write(message);
    },
    end: () => stream.end(),
    pause: () => stream.pause(),
    resume: () => stream.resume(),
    cancel,
    abandon: () => {
      cancel();
      failover.leave(connection);
    },
    ask: async (method, message) => {
      const credentials = owner.metadataWith(metadata.filter((field) => !isLeaderField(field)));
      const options = { metadata: credentials, timeoutMs: askTimeoutMs, signal: owner.closing };
      const { outcome } = await failover.attempt(connection, method, message, options);
      return outcome.ok ? outcome.message : undefined;
    },
  };
}
