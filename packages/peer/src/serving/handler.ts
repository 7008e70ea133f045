import type { IncomingMessage, ServerResponse } from "node:http";
import {
  type Clock,
  CorruptError,
  errorText,
  EvictingMemoryBudget,
  hexId,
  type LogFields,
  type Logger,
  type MemberId,
  type MemorySizes,
  plainAddress,
  RateLimit,
  LogThrottle,
  type Scheduler,
  type Term,
  toMemberId,
} from "@quorate/base";
import { decodeInParts, type Message, MessageType } from "@quorate/raft";
import { BodyReader, TooLongError } from "./body-reader.ts";
import { inBackground, rethrowBug } from "../bugs.ts";
import type { StreamKind } from "../context.ts";
import { hashRevisionOf } from "../queries/hash-request.ts";
import {
  runIdHeader,
  runIdHeaders,
  clusterIdHeader,
  clusterIdMismatch,
  featuresHeader,
  headerOf,
  parsePaddedId,
  peerUrlsHeader,
  processHeader,
  raftTo,
  headerRefusal,
  senderNotFound,
  serverFrom,
  serverVersion,
  toFieldMismatch,
} from "../headers.ts";
import { type PeerAnswer, type PeerHost, statusPath } from "../host.ts";
import { identityBytesMax, identityPath } from "../queries/identity-call.ts";
import { refusalToStep } from "../inbox.ts";
import type { PeerLimits } from "../limits.ts";
import type { Peer } from "../peer.ts";
import type { RefusalLog } from "./refusal-log.ts";
import { DuplicateDetector } from "./duplicate-detector.ts";
import { type RequestPath, requestPath } from "./request-path.ts";
import { framedSnapshotPath } from "../snapshots/snapshot-frames.ts";
import { receiveSnapshot } from "../snapshots/snapshot-receiver.ts";
import { UploadSlots } from "../snapshots/upload-slots.ts";
import { parseTarget } from "../dialing/urls.ts";

/**
 * How many posted messages may raise the term: at once, and per second. Each one writes to the WAL, which cannot be
 * shortened without new entries. An election needs a few.
 */
const raises = { burst: 1000, perSecond: 10 } as const;
/** Size of the part of a posted message that is decoded in one turn. An operation in a transaction needs only two bytes. */
const postedPartBytes = 64 * 1024;
/** Posted messages up to this size do not wait for a turn, so that large ones do not delay votes and heartbeats. */
const smallPostBytes = 4096;
/**
 * Maximum number of snapshots that are received or checked: of one address, and of all. From `shared` on, each address can
 * have only one, so that a few senders cannot keep out the leader.
 */
const unfinishedMax = { ofSender: 3, shared: 8, all: 32 } as const;
/** The sender of a failed snapshot has this time to read the answer. */
const lingerMs = 1000;
/** Members send about 20 bytes for a hash of the keys. */
const hashRequestBytesMax = 1024;
/** The errors in log lines are cut to this length, because they can quote a message. */
const errorTextMax = 256;

/** Tells whether a message raises the term of this member. After `timeoutNow`, the member itself starts a new one. */
const raisesTerm = ({ type, term }: Message, own: Term): boolean => term > own || type === MessageType.timeoutNow;

/** What the peer listener needs to answer requests. */
export interface HandlerContext {
  readonly host: PeerHost;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly limits: PeerLimits;
  readonly refusals: RefusalLog;
  peer(id: MemberId): Peer | undefined;
  addRemote(id: MemberId, urls: readonly string[]): void;
}

const u64Max = 0xffff_ffff_ffff_ffffn;
const textPlain = "text/plain; charset=utf-8";
const json = "application/json";
const protobuf = "application/protobuf";
const learnersOnly = "/members/promote/";
const streams = "/raft/stream/";
const leases = "/leases";

type Exchange = (request: IncomingMessage, response: ServerResponse, path: string) => Promise<void> | void;

/** Answers all requests on the peer listener, with etcd's statuses, headers and texts. */
export class PeerHandler {
  readonly #context: HandlerContext;
  readonly #routes: ReadonlyMap<string, readonly [method: string, Exchange]>;
  readonly #processes: DuplicateDetector = new DuplicateDetector();
  /** The largest incomplete body is refused, so that an attacker cannot keep out the small messages of members. */
  readonly #memory: EvictingMemoryBudget<BodyReader>;
  /** Members read at once, so the oldest unread response is aborted. A single one can have any size. */
  readonly #leaseAnswers: EvictingMemoryBudget<ServerResponse>;
  readonly #snapshots: UploadSlots;
  /** Snapshots that are being received or checked. A check continues when another upload takes the place of this one. */
  readonly #unfinishedSnapshots: (string | undefined)[] = [];
  readonly #raises: RateLimit;
  /** Anybody can cause these log lines. */
  readonly #logThrottle: LogThrottle;

  constructor(context: HandlerContext) {
    this.#context = context;
    const { limits, clock } = context;
    this.#logThrottle = new LogThrottle(() => clock.nowMs());
    this.#memory = new EvictingMemoryBudget(limits.postBytesMax, "largest", (body) =>
      body.abort(new Error("posted messages need too much memory")),
    );
    this.#leaseAnswers = new EvictingMemoryBudget(limits.leaseAnswerBytesMax, "older", (response) =>
      response.destroy(),
    );
    this.#snapshots = new UploadSlots(clock, limits.snapshotsMax);
    this.#raises = new RateLimit(clock, raises.burst, raises.perSecond);
    this.#routes = new Map<string, readonly [string, Exchange]>([
      ["/raft", ["POST", (request, response) => this.#onMessage(request, response)]],
      ["/raft/probing", ["", (_request, response) => this.#onProbe(response)]],
      ["/raft/snapshot", ["POST", (request, response) => this.#onSnapshot(request, response, false)]],
      [framedSnapshotPath, ["POST", (request, response) => this.#onSnapshot(request, response, true)]],
      ["/raft/stream", ["", (request, response) => redirect(request, response, streams)]],
      ["/members/promote", ["", (request, response) => redirect(request, response, learnersOnly)]],
      ["/members", ["GET", (_request, response) => this.#onMembers(response)]],
      ["/members/hashkv", ["GET", (request, response) => this.#onHashKv(request, response)]],
      ["/version", ["GET", (_request, response) => this.#onVersion(response)]],
      ["/downgrade/enabled", ["GET", (_request, response) => this.#onDowngradeEnabled(response)]],
      [statusPath, ["POST", (request, response) => this.#onStatus(request, response)]],
      ["/leases", ["POST", (request, response, path) => this.#onLeases(request, response, path)]],
      ["/leases/batch", ["POST", (request, response, path) => this.#onLeases(request, response, path)]],
      ["/leases/internal", ["POST", (request, response, path) => this.#onLeases(request, response, path)]],
      [identityPath, ["POST", (request, response) => this.#onIdentity(request, response)]],
    ]);
  }

  memoryUsed(): Partial<MemorySizes> {
    return { peerPosts: this.#memory.bytes, peerResponses: this.#leaseAnswers.bytes };
  }

  handle(request: IncomingMessage, response: ServerResponse): void {
    response.on("error", () => undefined);
    const routed = this.#route(request, response).catch((cause: unknown) => {
      rethrowBug(cause);
      const { logger } = this.#context;
      logger.log("warn", "failed to answer a request on the peer listener", {
        path: request.url,
        error: errorText(cause),
      });
      // When a handler of etcd panics, the connection also ends without a response.
      response.destroy();
    });
    inBackground(routed);
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const target = requestPath(request.url ?? "/");
    if (target === undefined) {
      response.writeHead(400, { "Content-Type": textPlain, Connection: "close" }).end("400 Bad Request");
      return;
    }
    const { path } = target;
    const route = this.#routes.get(target.route) ?? this.#prefixRoute(target);
    if (route === undefined || (path.startsWith(leases) && this.#context.host.leases === undefined)) {
      answer(response, { status: 404, body: "404 page not found" });
      return;
    }
    const [method, exchange] = route;
    // The timeout for idle connections does not apply while a request is processed.
    request.socket.setTimeout(0);
    if (method === "" || request.method === method) await exchange(request, response, path);
    else {
      const allowed: Record<string, string> = path.startsWith(leases) ? {} : { Allow: method };
      answer(response, { status: 405, body: "Method Not Allowed" }, allowed);
    }
  }

  #prefixRoute({ route }: RequestPath): readonly [string, Exchange] | undefined {
    if (route.startsWith(streams)) return ["GET", (request, response, path) => this.#onStream(request, response, path)];
    if (route.startsWith(learnersOnly)) {
      return ["POST", (request, response, path) => this.#onPromote(request, response, path)];
    }
    return undefined;
  }

  #bodyOf(request: IncomingMessage): BodyReader {
    const { clock, limits } = this.#context;
    return new BodyReader(request, clock, limits, this.#memory);
  }

  #warn(message: string, from: LogFields, error: string): void {
    const fields = { ...from, error: error.slice(0, errorTextMax) };
    if (this.#logThrottle.passes(JSON.stringify(fields))) this.#context.logger.log("warn", message, fields);
  }

  #clusterHeaders(): Record<string, string> {
    return { [clusterIdHeader]: hexId(this.#context.host.clusterId) };
  }

  /** Returns the text of a response with status 412 if the sender is not compatible, and logs it. */
  #refusalOf(request: IncomingMessage): string | undefined {
    const refusal = headerRefusal(request.headersDistinct, this.#context.host);
    if (refusal !== undefined) this.#context.refusals.refused(request.headersDistinct, refusal);
    return refusal;
  }

  async #onMessage(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { limits } = this.#context;
    const headers = this.#clusterHeaders();
    const refusal = this.#refusalOf(request);
    if (refusal !== undefined) return answer(response, { status: 412, body: refusal }, headers);
    this.#noteSender(request);
    const body = this.#bodyOf(request);
    try {
      const bytes = await body.allCounted(limits.postBytesMax);
      this.#countReceived(request, body);
      await this.#stepParts(bytes, response, body, headerOf(request.headersDistinct, runIdHeader));
    } catch (cause) {
      rethrowBug(cause);
      answer(response, { status: 400, body: "error reading raft message" }, { ...headers, Connection: "close" });
    } finally {
      body.forgetChunks();
    }
  }

  /** Passes a posted message to Raft. @throws Error if the body was refused meanwhile, because posts need too much memory. */
  async #stepParts(
    bytes: Uint8Array,
    response: ServerResponse,
    body: BodyReader,
    runId: string | undefined,
  ): Promise<void> {
    const { host } = this.#context;
    const headers = this.#clusterHeaders();
    const isLarge = bytes.length > smallPostBytes;
    let parts: ReturnType<typeof decodeInParts> | undefined;
    for (let isLast = false; !isLast;) {
      if (isLarge) await this.#context.scheduler.posts.enter();
      if (body.isAborted) throw new Error("the body was refused");
      let message: Message;
      try {
        if (parts === undefined) {
          // Finding the parts of a large message is enough work for one turn.
          parts = decodeInParts(bytes, postedPartBytes);
          if (isLarge) continue;
        }
        const next = parts.next();
        message = next.value;
        isLast = next.done === true;
      } catch (cause) {
        if (!(cause instanceof CorruptError))
          this.#warn("decoding a Raft message failed with an internal error", {}, String(cause));
        return answer(response, { status: 400, body: "error unmarshalling raft message" }, headers);
      }
      try {
        const refused = refusalToStep(host, message);
        if (refused !== undefined) throw new Error(refused);
        if (raisesTerm(message, host.term) && !this.#raises.passes())
          throw new Error("too many messages raise the term");
        await host.step(message, "posted", runId);
      } catch (cause) {
        rethrowBug(cause);
        this.#warn("failed to process Raft message", { from: hexId(message.from) }, errorText(cause));
        return answer(
          response,
          { status: 500, body: "error processing raft message" },
          { ...headers, Connection: "close" },
        );
      }
    }
    response.writeHead(204, headers).end();
  }

  async #onSnapshot(request: IncomingMessage, response: ServerResponse, isFramed: boolean): Promise<void> {
    const { host, logger, limits } = this.#context;
    const headers = this.#clusterHeaders();
    const refusal = this.#refusalOf(request);
    if (refusal !== undefined)
      return answer(response, { status: 412, body: refusal }, { ...headers, Connection: "close" });
    this.#noteSender(request);
    const { remoteAddress: address } = request.socket;
    const all = this.#unfinishedSnapshots.length;
    const ofSender = this.#unfinishedSnapshots.filter((other) => other === address).length;
    const ofSenderMax = all < unfinishedMax.shared ? unfinishedMax.ofSender : 1;
    if (all >= unfinishedMax.all || ofSender >= ofSenderMax) {
      const body = "too many snapshots are being checked";
      return answer(response, { status: 500, body }, { ...headers, Connection: "close" });
    }
    const body = this.#bodyOf(request);
    this.#snapshots.add(body);
    this.#unfinishedSnapshots.push(address);
    const runId = headerOf(request.headersDistinct, runIdHeader);
    const outcome = await receiveSnapshot(body, host, limits.snapshotMessageBytesMax, { runId, isFramed });
    this.#unfinishedSnapshots.splice(this.#unfinishedSnapshots.indexOf(address), 1);
    this.#snapshots.remove(body);
    this.#countReceived(request, body);
    const from = (headerOf(request.headersDistinct, serverFrom) ?? "").slice(0, 16);
    if (outcome.status === 204) {
      logger.log("info", "received and saved database snapshot", { "remote-peer-id": from });
      response.writeHead(204, headers).end();
      return;
    }
    this.#warn("failed to receive database snapshot", { "remote-peer-id": from }, outcome.text);
    const text = writeHead(
      response,
      { status: outcome.status, body: outcome.text },
      { ...headers, Connection: "close" },
    );
    if (request.complete || outcome.status !== 500) return void response.end(text);
    // Closing a connection with unread data resets it, and the sender would lose the cause of the failure.
    response.write(text);
    const timer = this.#context.clock.startTimer(lingerMs, () => response.end());
    response.once("close", () => timer.cancel());
  }

  #onStream(request: IncomingMessage, response: ServerResponse, path: string): void {
    const { host, refusals } = this.#context;
    const headers = { ...this.#clusterHeaders(), [serverVersion]: host.serverVersion };
    const refuse = (status: number, body: string): void => answer(response, { status, body }, headers);
    const refusal = this.#refusalOf(request);
    if (refusal !== undefined) return refuse(412, refusal);
    const slash = path.lastIndexOf("/");
    const kind = kindOf(path.slice(0, slash));
    if (kind === undefined) return refuse(404, "invalid path");
    const from = parsePaddedId(path.slice(slash + 1));
    if (from === undefined) return refuse(404, "invalid from");
    const id = toMemberId(from);
    if (host.isRemoved(id)) {
      refusals.refusedStream(request.headersDistinct, id, "removed");
      return refuse(410, "removed member");
    }
    const peer = this.#context.peer(id);
    if (peer === undefined) {
      this.#noteSender(request, id);
      const isDuplicate = id === host.memberId;
      // A new member calls itself while it applies old entries, if its predecessor had the same URL.
      const isItself = host.runId !== undefined && headerOf(request.headersDistinct, runIdHeader) === host.runId;
      if (!isItself) refusals.refusedStream(request.headersDistinct, id, isDuplicate ? "duplicate" : "unknown");
      return refuse(404, senderNotFound);
    }
    if (headerOf(request.headersDistinct, raftTo) !== hexId(host.memberId)) {
      refusals.refusedStream(request.headersDistinct, id, "target");
      return refuse(412, toFieldMismatch);
    }
    // An earlier request on this connection has no response yet. Members use a new connection for each stream.
    if (response.socket === null) return void request.socket.destroy();
    this.#noteProcess(request, id);
    response.writeHead(200, { ...headers, ...runIdHeaders(host) });
    response.flushHeaders();
    peer.attach(kind, response);
  }

  /**
   * Logs if two processes run as the same member. They replace each other's streams, and only an operator can stop one.
   */
  #noteProcess(request: IncomingMessage, id: MemberId): void {
    const fields = request.headersDistinct;
    const urls = headerOf(fields, peerUrlsHeader) ?? "";
    const name = headerOf(fields, processHeader) ?? urls;
    const at = `${plainAddress(request.socket.remoteAddress ?? "")} (${urls})`;
    const addresses = this.#processes.onStream(id, name, at);
    if (addresses !== undefined) this.#context.refusals.duplicates(id, addresses);
  }

  /** Remembers the URLs of a sender, so that it can get responses even if it is not a known member. */
  #noteSender(request: IncomingMessage, id?: MemberId): void {
    const from = id ?? parsePaddedId(headerOf(request.headersDistinct, serverFrom) ?? "");
    const urls = (headerOf(request.headersDistinct, peerUrlsHeader) ?? "").split(",");
    if (from === undefined || urls.some((url) => parseTarget(url) === undefined)) return;
    this.#context.addRemote(toMemberId(from), urls);
  }

  #countReceived(request: IncomingMessage, body: BodyReader): void {
    const from = parsePaddedId(headerOf(request.headersDistinct, serverFrom) ?? "");
    const peer = from === undefined ? undefined : this.#context.peer(toMemberId(from));
    if (peer !== undefined) peer.context.traffic.receivedBytes += body.receivedBytes;
  }

  #onProbe(response: ServerResponse): void {
    const now = new Date(this.#context.clock.wallMs()).toISOString();
    response.writeHead(200, { "Content-Type": textPlain }).end(`{"OK":true,"Now":"${now}"}\n`);
  }

  #onVersion(response: ServerResponse): void {
    const { host } = this.#context;
    const headers = host.features === undefined ? {} : { [featuresHeader]: host.features.join(",") };
    answer(response, { status: 200, body: host.versionJson(), contentType: json }, headers);
  }

  async #onStatus(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { host, limits } = this.#context;
    const report = await this.#bodyOf(request)
      .all(limits.queryBytesMax)
      .catch(() => undefined);
    if (report === undefined) return answer(response, { status: 400, body: "error reading body" });
    const view = host.statusView?.(report);
    if (view === undefined) answer(response, { status: 404, body: "404 page not found" });
    else response.writeHead(200, { "Content-Type": protobuf }).end(view);
  }

  #onMembers(response: ServerResponse): void {
    const body = `${this.#context.host.membersJson().trimEnd()}\n`;
    answer(response, { status: 200, body, contentType: json }, this.#clusterHeaders());
  }

  async #onPromote(request: IncomingMessage, response: ServerResponse, path: string): Promise<void> {
    const text = path.slice(learnersOnly.length);
    const headers = this.#clusterHeaders();
    const digits = /^0*(\d{1,20})$/.exec(text)?.[1];
    const id = digits === undefined ? undefined : BigInt(digits);
    if (id === undefined || id > u64Max) {
      return answer(response, { status: 404, body: `member ${text} not found in cluster` }, headers);
    }
    answer(response, await this.#context.host.promote(toMemberId(id), request.headers.authorization), headers);
  }

  async #onDowngradeEnabled(response: ServerResponse): Promise<void> {
    const headers = this.#clusterHeaders();
    try {
      const body = await this.#context.host.downgradeEnabled();
      answer(response, { status: 200, body, contentType: "text/plain" }, headers);
    } catch (cause) {
      answer(response, { status: 500, body: `failed linearized read: ${errorText(cause)}` }, headers);
    }
  }

  async #onHashKv(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { host } = this.#context;
    const cluster = headerOf(request.headersDistinct, clusterIdHeader) ?? "";
    if (cluster !== "" && cluster !== hexId(host.clusterId)) {
      return answer(response, { status: 412, body: clusterIdMismatch });
    }
    let bytes: Uint8Array;
    try {
      bytes = await this.#bodyOf(request).all(hashRequestBytesMax);
    } catch {
      return answer(response, { status: 400, body: "error reading body" });
    }
    const revision = hashRevisionOf(Buffer.from(bytes).toString("utf8"));
    if (revision === undefined) return answer(response, { status: 400, body: "error unmarshalling request" });
    const result = await host.hashKv(revision);
    // For errors, etcd does not send the cluster ID.
    answer(response, result, result.status === 200 ? this.#clusterHeaders() : {});
  }

  /** Members of other clusters get an answer too, because they may call this one by its ID. */
  async #onIdentity(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { host } = this.#context;
    if (host.identity === undefined) return answer(response, { status: 404, body: "404 page not found" });
    const bytes = await this.#bodyOf(request)
      .all(identityBytesMax)
      .catch(() => undefined);
    const body =
      bytes === undefined ? undefined : await host.identity(Buffer.from(bytes).toString("utf8"), request.socket);
    answer(
      response,
      body === undefined ? { status: 400, body: "malformed request" } : { status: 200, body, contentType: json },
      { [serverFrom]: hexId(host.memberId) },
    );
  }

  async #onLeases(request: IncomingMessage, response: ServerResponse, path: string): Promise<void> {
    const { host, limits } = this.#context;
    let bytes: Uint8Array;
    try {
      bytes = await this.#bodyOf(request).all(limits.queryBytesMax);
    } catch (cause) {
      const tooLong = cause instanceof TooLongError;
      return answer(
        response,
        tooLong ? { status: 413, body: "request body too large" } : { status: 400, body: "error reading body" },
      );
    }
    const result = await host.leases?.(path, bytes);
    if (result === undefined) return;
    if (typeof result.body === "string") return answer(response, { status: result.status, body: result.body });
    // The response to an earlier request is not finished. Members wait for it, so they never get here.
    if (response.socket === null) return void request.socket.destroy();
    if (response.socket.destroyed) return;
    response.once("close", () => this.#leaseAnswers.release(response));
    this.#leaseAnswers.add(response, result.body.length);
    response.writeHead(result.status, { "Content-Type": protobuf }).end(result.body);
  }
}

function kindOf(parent: string): StreamKind | undefined {
  if (parent === "/raft/stream/message") return "message";
  return parent === "/raft/stream/msgapp" ? "msgapp" : undefined;
}

/** Sends a response. Without a content type, the body is the text of an error, in the form of Go's servers. */
function answer(response: ServerResponse, content: PeerAnswer, extra: Record<string, string> = {}): void {
  response.end(writeHead(response, content, extra));
}

/** Returns the body that must follow. */
function writeHead(
  response: ServerResponse,
  { status, body, contentType }: PeerAnswer,
  extra: Record<string, string>,
): string {
  const text = contentType === undefined ? `${body}\n` : body;
  const type: Record<string, string> =
    contentType === undefined
      ? { "Content-Type": textPlain, "X-Content-Type-Options": "nosniff" }
      : { "Content-Type": contentType };
  response.writeHead(status, { ...extra, ...type, "Content-Length": String(Buffer.byteLength(text)) });
  return text;
}

/** Redirects to `path` with the query of the request, like Go's servers. */
function redirect(request: IncomingMessage, response: ServerResponse, path: string): void {
  const { url = "", method } = request;
  const query = url.indexOf("?");
  const location = query === -1 ? path : path + url.slice(query);
  const type: Record<string, string> =
    method === "GET" || method === "HEAD" ? { "Content-Type": "text/html; charset=utf-8" } : {};
  response.writeHead(301, { Location: location, ...type });
  response.end(method === "GET" ? `<a href="${escapeHtml(location)}">Moved Permanently</a>.\n\n` : "");
}

const htmlEscapes: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&#34;",
  "'": "&#39;",
};

function escapeHtml(text: string): string {
  return text.replaceAll(/[&<>"']/g, (character) => htmlEscapes[character] as string);
}
