import {
  decodeLeaseKeepAliveResponse,
  encodeLeaseKeepAliveRequest,
  KvError,
  type LeaseKeepAliveRequest,
  LeaseMethods,
} from "@quorate/api";
import { IdMap, type LeaseId, type StreamCall } from "@quorate/base";
import { failCall, type StreamReceiver } from "@quorate/calls";
import type { CallerStream } from "@quorate/client";
import { credentialsOf, type ProxyContext, type ProxyRoutes } from "./context.ts";
import { forwardStream } from "./forward.ts";
import type { ClusterLeaderMonitor } from "./leader-monitor.ts";

/** Maximum number of renewals of one client that wait for an answer. Then the proxy stops reading from it. */
const waitingMax = 1000;
/** Pause before a new stream to the cluster. */
const retryMs = 100;
/**
 * If a member has not answered for this time, another one gets the renewals. It can take half a minute until the
 * connection fails, and many leases would end before.
 */
const silenceMs = 1000;
const checkMs = 250;
/** If no member has had a leader for this time, the waiting renewals fail, as they do at a member. */
const leaderlessMs = 3000;

type OnAnswer = (answer: Uint8Array | KvError) => void;

/** The renewals of one lease. */
interface Waiting {
  readonly id: LeaseId;
  /** They get the answer to the request that was sent last. */
  readonly sent: Set<OnAnswer>;
  /**
   * They came after this request, and wait for the next one. A client counts the time of its lease from its own request,
   * so an answer to an earlier one would promise too much.
   */
  readonly later: Set<OnAnswer>;
}

/** Sends the renewals of all clients through one stream. */
class RenewalStream {
  readonly #context: ProxyContext;
  readonly #waiting: IdMap<LeaseId, Waiting> = new IdMap();
  #stream: CallerStream | undefined;
  #isPausing = false;
  #isChecking = false;
  /** Since when the member has not answered while renewals were waiting. */
  #silentAtMs = 0;
  /** Time of the first "no leader" for the renewals that wait. */
  #leaderlessAtMs: number | undefined;

  constructor(context: ProxyContext) {
    this.#context = context;
  }

  /** Renews a lease. Clients that wait for the same request get the same answer. */
  renew(id: LeaseId, onAnswer: OnAnswer): void {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) this.#send(id, new Set([onAnswer]));
    else waiting.later.add(onAnswer);
  }

  forget(id: LeaseId, onAnswer: OnAnswer): void {
    const waiting = this.#waiting.get(id);
    waiting?.sent.delete(onAnswer);
    waiting?.later.delete(onAnswer);
  }

  #send(id: LeaseId, sent: Set<OnAnswer>): void {
    if (this.#waiting.size === 0) {
      this.#silentAtMs = this.#context.clock.nowMs();
      this.#leaderlessAtMs = undefined;
    }
    this.#waiting.set(id, { id, sent, later: new Set() });
    if (!this.#isChecking) this.#checkLater();
    // All waiting renewals are sent after the pause.
    if (this.#isPausing) return;
    this.#stream ??= this.#context.caller.stream(LeaseMethods.leaseKeepAlive, {
      message: (message) => this.#take(message),
      ended: (error) => this.#onEnded(error),
    });
    this.#stream.write(encodeLeaseKeepAliveRequest({ id }));
  }

  #take(message: Uint8Array): void {
    const { id } = decodeLeaseKeepAliveResponse(message);
    this.#silentAtMs = this.#context.clock.nowMs();
    this.#leaderlessAtMs = undefined;
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    if (waiting.later.size > 0) this.#send(id, waiting.later);
    else this.#waiting.delete(id);
    for (const onAnswer of waiting.sent) onAnswer(message);
  }

  #checkLater(): void {
    const { clock } = this.#context;
    this.#isChecking = true;
    clock.startTimer(checkMs, () => {
      this.#isChecking = false;
      if (this.#waiting.size === 0) return;
      if (this.#stream !== undefined && clock.nowMs() - this.#silentAtMs >= silenceMs) {
        this.#stream.abandon();
        this.#retry();
      }
      this.#checkLater();
    });
  }

  #onEnded(error: Error): void {
    this.#retry();
    if (!(error instanceof KvError) || (error.code !== "noLeader" && error.code !== "userEmpty")) return;
    const nowMs = this.#context.clock.nowMs();
    this.#leaderlessAtMs ??= nowMs;
    if (error.code === "noLeader" && nowMs - this.#leaderlessAtMs < leaderlessMs) return;
    for (const { id, sent, later } of [...this.#waiting.values()]) {
      this.#waiting.delete(id);
      for (const onAnswer of [...sent, ...later]) onAnswer(error);
    }
  }

  /** Sends the waiting renewals again at another member. A renewal may be repeated. */
  #retry(): void {
    this.#stream = undefined;
    this.#isPausing = true;
    this.#context.clock.startTimer(retryMs, () => {
      this.#isPausing = false;
      this.#silentAtMs = this.#context.clock.nowMs();
      for (const { id, sent, later } of [...this.#waiting.values()]) {
        if (sent.size + later.size === 0) this.#waiting.delete(id);
        else this.#send(id, new Set([...sent, ...later]));
      }
    });
  }
}

interface Renewal {
  readonly id: LeaseId;
  readonly onAnswer: OnAnswer;
  answer: Uint8Array | undefined;
}

/** The renewals of one client. */
class KeepAliveStream {
  readonly #stream: StreamCall;
  readonly #renewals: RenewalStream;
  /** In the order of the requests. The answers are sent in this order, too. */
  #waiting: Renewal[] = [];
  #isHalfClosed = false;
  /** Called when the client has ended the stream and has all answers. A cancelled stream calls `close` instead. */
  onCompleted: () => void = () => undefined;
  /** Called when a renewal has failed. */
  onFailed: (error: KvError) => void = () => undefined;

  constructor(stream: StreamCall, renewals: RenewalStream) {
    this.#stream = stream;
    this.#renewals = renewals;
    stream.onDrain(() => stream.resume());
    stream.onHalfClose(() => {
      this.#isHalfClosed = true;
      this.#endWhenDone();
    });
  }

  take(id: LeaseId): void {
    const renewal: Renewal = {
      id,
      answer: undefined,
      onAnswer: (answer) => {
        if (answer instanceof KvError) return this.onFailed(answer);
        renewal.answer = answer;
        this.#send();
      },
    };
    this.#waiting.push(renewal);
    if (this.#waiting.length >= waitingMax) this.#stream.pause();
    this.#renewals.renew(id, renewal.onAnswer);
  }

  #send(): void {
    let takesMore = true;
    let sent = 0;
    for (const { answer } of this.#waiting) {
      if (answer === undefined) break;
      takesMore = this.#stream.write(answer);
      sent += 1;
    }
    this.#waiting = this.#waiting.slice(sent);
    if (!takesMore) this.#stream.pause();
    else if (this.#waiting.length < waitingMax) this.#stream.resume();
    this.#endWhenDone();
  }

  #endWhenDone(): void {
    if (!this.#isHalfClosed || this.#waiting.length > 0) return;
    this.#stream.end();
    this.onCompleted();
  }

  close(): void {
    for (const { id, onAnswer } of this.#waiting) this.#renewals.forget(id, onAnswer);
    this.#waiting = [];
  }
}

/** `LeaseKeepAlive` of `etcdserverpb.Lease`. */
export function registerKeepAlive(routes: ProxyRoutes, context: ProxyContext, leader: ClusterLeaderMonitor): void {
  const renewals = new RenewalStream(context);
  const shared = (stream: StreamCall): StreamReceiver<LeaseKeepAliveRequest> => {
    const client = new KeepAliveStream(stream, renewals);
    const close = leader.follow(stream, () => client.close());
    client.onCompleted = close;
    client.onFailed = (error) => {
      close();
      failCall(context, stream, error);
    };
    return { take: ({ id }) => client.take(id), close };
  };
  // The cluster checks the user of each stream, so a client with credentials needs its own.
  routes.rawStream(LeaseMethods.leaseKeepAlive, (stream) => {
    if (credentialsOf(stream).length > 0) forwardStream(context, stream);
    else routes.listen(LeaseMethods.leaseKeepAlive, stream, shared(stream));
  });
}
