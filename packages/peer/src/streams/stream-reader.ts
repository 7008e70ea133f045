import type { ClientRequest, IncomingMessage } from "node:http";
import { budgets, errorText, hexId, type Timer, TurnBudget, withoutOpensslPrefix } from "@quorate/base";
import type { Message } from "@quorate/raft";
import { Redial } from "../dialing/redial.ts";
import { onPeerRefusal } from "../dialing/refusal.ts";
import { ResponseSplitter } from "./response-splitter.ts";
import { inBackground, rethrowBug } from "../bugs.ts";
import { ChunkedBody } from "./chunked-body.ts";
import type { PeerContext, StreamKind } from "../context.ts";
import type { FrameParser } from "../codecs/frame-parser.ts";
import { runIdHeader, headerOf, identityHeaders, raftTo, serverVersion } from "../headers.ts";
import type { Inbox } from "../inbox.ts";
import { MessageDecoder } from "../codecs/message-codec.ts";
import { MsgAppDecoder } from "../codecs/msgapp-codec.ts";
import { streamTitle } from "./stream-writer.ts";
import { offersStreams, parseServerVersion, versionOfHeader } from "../version.ts";

/** The limit for the text of a refusal. */
const refusalBytesMax = 1024;

/** Why a stream ended or was not opened. After a `quiet` end, the peer still counts as reachable. */
interface StreamEnd {
  readonly text: string;
  readonly quiet: boolean;
}

/**
 * Opens one stream of a peer, and passes its messages to the inbox. Opens it again until the peer is removed.
 *
 * ```
 * waiting --redial interval--> dialing --200--> streaming
 *    ^                            |                 |
 *    +--- next URL, refused ------+---- any end ----+
 * ```
 */
export class StreamReader {
  readonly #peer: PeerContext;
  readonly #kind: StreamKind;
  readonly #inbox: Inbox;
  #request: ClientRequest | undefined;
  #timer: Timer | undefined;
  readonly #redial: Redial;
  /** The number of refused connections since the last success. */
  #refused = 0;
  #stopped = false;

  constructor(peer: PeerContext, kind: StreamKind, inbox: Inbox) {
    this.#peer = peer;
    this.#kind = kind;
    this.#inbox = inbox;
    this.#redial = new Redial(peer.clock, peer.limits.redialMs);
  }

  start(): void {
    this.#dialLater();
  }

  /** Ends a long pause, because the peer may be back. */
  redialNow(): void {
    this.#redial.reset();
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#dialLater();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#request?.destroy();
  }

  #dialLater(): void {
    if (this.#stopped) return;
    this.#timer = this.#peer.clock.startTimer(this.#redial.waitMs, () => this.#dial());
  }

  #dial(): void {
    const { clock, urls, host, peerId, dialer, activity, limits } = this.#peer;
    this.#timer = undefined;
    this.#redial.onAttempt();
    const url = urls.current;
    if (url === undefined) {
      this.#dialLater();
      return;
    }
    let phase: "dialing" | "streaming" | "over" = "dialing";
    const over = (end: StreamEnd, action: string): void => {
      phase = "over";
      this.#request = undefined;
      if (this.#stopped) return;
      if (!end.quiet) activity.deactivate(`${action} ${streamTitle[this.#kind]}`, end.text);
      this.#dialLater();
    };
    const refuse = (end: StreamEnd): void => {
      if (phase !== "dialing") return;
      urls.onFailed(url);
      over(end, `failed to dial ${hexId(peerId)} on`);
    };
    try {
      const path = `/raft/stream/${this.#kind}/${hexId(host.memberId)}`;
      const headers = { ...identityHeaders(host), [raftTo]: hexId(peerId) };
      const splitter = new ResponseSplitter();
      const request = dialer.start(url, "GET", path, headers, splitter);
      this.#request = request;
      request.on("error", (cause) => {
        const isFirst = phase === "dialing";
        refuse({ text: errorText(cause), quiet: false });
        if (isFirst) this.#onDialError(cause);
      });
      request.on("response", (response) => {
        activity.dialError = undefined;
        if (this.#accepted(response, splitter, refuse)) {
          phase = "streaming";
          this.#read(response, splitter, (end) => over(end, "failed to read"));
        }
      });
      const tooLate = (): void => void request.destroy(new Error("i/o timeout"));
      request.on("socket", (socket) => {
        socket.on("timeout", tooLate);
        socket.once("ready", () => {
          // Otherwise, a peer that never responds would keep this member from trying its next URL.
          const head = clock.startTimer(limits.readTimeoutMs, tooLate);
          request.once("response", () => head.cancel()).once("close", () => head.cancel());
        });
      });
      request.end();
    } catch (cause) {
      refuse({ text: errorText(cause), quiet: false });
    }
  }

  /** A refused connection means that the process does not run. Other errors, such as a timeout, do not prove this. */
  #onDialError(cause: NodeJS.ErrnoException): void {
    const { host, peerId, urls, activity } = this.#peer;
    const isClosed = cause.code === "ECONNREFUSED" || cause.code === "ENOENT";
    this.#refused = isClosed ? this.#refused + 1 : 0;
    activity.dialError = isClosed ? undefined : withoutOpensslPrefix(errorText(cause));
    if (!this.#stopped && this.#refused > 0 && this.#refused >= urls.count) host.reportGone(peerId);
  }

  /** Returns whether `response` is a stream. If not, calls `refuse`, now or later. */
  #accepted(response: IncomingMessage, splitter: ResponseSplitter, refuse: (end: StreamEnd) => void): boolean {
    const { host, limits } = this.#peer;
    response.socket.setTimeout(limits.readTimeoutMs);
    const local = parseServerVersion(host.serverVersion);
    const remote = versionOfHeader(headerOf(response.headers, serverVersion));
    // Check the version before the status. Without a valid version, even a response with status 200 is not a stream.
    if (remote === undefined || local === undefined || !offersStreams(remote, local)) {
      response.destroy();
      this.#peer.refusals.withoutStreams(this.#peer, response.headers);
      refuse({ text: "unsupported stream type", quiet: true });
      return false;
    }
    this.#refused = 0;
    if (response.statusCode === 200) return true;
    splitter.passBody();
    inBackground(this.#refusalOf(response).then((text) => refuse({ text, quiet: false })));
    return false;
  }

  #read(response: IncomingMessage, splitter: ResponseSplitter, onEnd: (end: StreamEnd) => void): void {
    const parser = this.#newParser(headerOf(response.headers, runIdHeader));
    let over = false;
    const end = (text: string, quiet: boolean): void => {
      if (over) return;
      over = true;
      this.#peer.activity.onStreamClosed();
      response.destroy();
      this.#log("warn", "lost TCP streaming connection with remote peer", text);
      onEnd({ text, quiet });
    };
    this.#peer.activity.onStreamOpened();
    this.#log("info", "established TCP streaming connection with remote peer");
    response.socket.once("timeout", () => end("i/o timeout", false));
    response.once("end", () => end("EOF", true));
    response.once("error", (cause) => end(cause.message, false));
    response.once("close", () => end("connection closed", true));
    const push = (bytes: Uint8Array): void => {
      this.#peer.traffic.receivedBytes += bytes.length;
      parser.push(bytes);
    };
    const chunked = isChunked(response);
    const body = chunked ? new ChunkedBody(push) : { push, over: false };
    const take = (bytes: Uint8Array): void => {
      if (over || this.#stopped) return;
      const budget = new TurnBudget(this.#peer.clock, budgets.peerStream);
      try {
        body.push(bytes);
      } catch (cause) {
        rethrowBug(cause);
        end(errorText(cause), false);
      }
      if (parser.isUnfinished) finishLater();
      else if (budget.isOver) rest();
      if (body.over) end("EOF", true);
    };
    // Node reads up to 2 MiB before anything else runs. This can be a hundred thousand small messages.
    const rest = (): void => {
      response.socket.pause();
      this.#peer.clock.nextTurn(() => {
        if (!isFinishing) response.socket.resume();
      });
    };
    let isFinishing = false;
    const finishLater = (): void => {
      if (isFinishing) return;
      isFinishing = true;
      const { socket } = response;
      socket.pause();
      const finished = this.#peer.scheduler.peers.run(parser.finish()).then(
        () => {
          isFinishing = false;
          socket.resume();
        },
        (cause: unknown) => {
          rethrowBug(cause);
          end(errorText(cause), false);
        },
      );
      inBackground(finished);
    };
    if (chunked) {
      splitter.readBody(take);
    } else {
      response.on("data", take);
      splitter.passBody();
    }
  }

  #newParser(runId: string | undefined): FrameParser {
    const deliver = (message: Message): void => this.#inbox.deliver(message, runId);
    if (this.#kind === "message") return new MessageDecoder(deliver);
    return new MsgAppDecoder(this.#peer.peerId, this.#peer.host.memberId, deliver);
  }

  async #refusalOf(response: IncomingMessage): Promise<string> {
    const { statusCode: status = 0, headers, socket } = response;
    const body = await shortText(response);
    socket.destroy();
    return this.#stopped ? body : onPeerRefusal("stream", this.#peer, { status, headers, body });
  }

  #log(level: "info" | "warn", message: string, error?: string): void {
    this.#peer.logger.log(level, message, {
      "stream-reader-type": streamTitle[this.#kind],
      "local-member-id": hexId(this.#peer.host.memberId),
      "remote-peer-id": hexId(this.#peer.peerId),
      ...(error === undefined ? {} : { error }),
    });
  }
}

function isChunked(response: IncomingMessage): boolean {
  return response.headers["transfer-encoding"]?.toLowerCase() === "chunked";
}

/** Returns the text of a short response. Empty if it cannot be read. */
async function shortText(response: IncomingMessage): Promise<string> {
  let text = "";
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      text += chunk.toString("utf8");
      if (text.length > refusalBytesMax) break;
    }
  } catch {
    return "";
  }
  return text.slice(0, refusalBytesMax);
}
