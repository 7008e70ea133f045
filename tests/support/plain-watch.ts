/** A watch as the simplest programs make it: one endpoint, no options, and no second attempt. */
import { request } from "node:http";
import { createInterface } from "node:readline";
import { Client, credentials, Metadata } from "@grpc/grpc-js";
import {
  decodeKeyValue,
  decodeWatchResponse,
  encodeWatchRequest,
  newWatchCreateRequest,
  WatchMethods,
} from "@quorate/api";
import type { Scope } from "./scope.ts";
import { waitFor } from "./wait.ts";

export const plainProtocols = ["gRPC", "JSON"] as const;
type PlainProtocol = (typeof plainProtocols)[number];

/** `ended` is the end of the stream, with or without an error. */
type ResponseKind = "created" | "events" | "empty response" | "cancelled" | "compacted" | "ended";

export interface PlainResponse {
  readonly kind: ResponseKind;
  readonly atMs: number;
  /** The revision of each event. */
  readonly revisions: readonly number[];
  /** The reason of a cancel, or the error of the stream. */
  readonly text: string;
}

interface ResponseFields {
  readonly created?: boolean | undefined;
  readonly canceled?: boolean | undefined;
  readonly compactRevision: number;
  readonly cancelReason?: string | undefined;
  readonly revisions: readonly number[];
}

/** One line of the JSON gateway. */
interface JsonLine {
  readonly result?: {
    readonly created?: boolean;
    readonly canceled?: boolean;
    readonly compact_revision?: string;
    readonly cancel_reason?: string;
    readonly events?: readonly { readonly kv: { readonly mod_revision: string } }[];
  };
}

function responseKindOf({ created, canceled, compactRevision, revisions }: ResponseFields): ResponseKind {
  if (compactRevision > 0) return "compacted";
  if (canceled === true) return "cancelled";
  if (created === true) return "created";
  return revisions.length > 0 ? "events" : "empty response";
}

interface PlainWatchOptions {
  readonly protocol: PlainProtocol;
  readonly clientUrl: string;
  readonly key: string;
  readonly rangeEnd?: string;
  readonly token?: string | undefined;
}

export class PlainWatch {
  readonly responses: PlainResponse[] = [];

  /** Resolves when the server has created the watch. */
  static async open(scope: Scope, options: PlainWatchOptions): Promise<PlainWatch> {
    const watch = new PlainWatch();
    scope.defer(options.protocol === "gRPC" ? watch.#overGrpc(options) : watch.#overJson(options));
    const { kind, text } = await waitFor(`a watch through ${options.protocol}`, () => watch.responses[0]);
    if (kind !== "created") throw new Error(`a watch through ${options.protocol} was ${kind}: ${text}`);
    return watch;
  }

  get isOver(): boolean {
    return this.responses.some(({ kind }) => kind === "ended" || kind === "cancelled" || kind === "compacted");
  }

  has(revision: number): boolean {
    return this.responses.some(({ revisions }) => revisions.includes(revision));
  }

  #take(fields: ResponseFields): void {
    const { revisions, cancelReason: text = "" } = fields;
    this.responses.push({ kind: responseKindOf(fields), atMs: performance.now(), revisions, text });
  }

  #end(text: string): void {
    if (this.responses.at(-1)?.kind === "ended") return;
    this.responses.push({ kind: "ended", atMs: performance.now(), revisions: [], text });
  }

  /** Returns the function that closes the connection. */
  #overGrpc({ clientUrl, key, rangeEnd = "", token }: PlainWatchOptions): () => void {
    const settings = { "grpc.enable_retries": 0, "grpc.enable_http_proxy": 0, "grpc.use_local_subchannel_pool": 1 };
    const client = new Client(new URL(clientUrl).host, credentials.createInsecure(), settings);
    const metadata = new Metadata();
    if (token !== undefined) metadata.set("token", token);
    const call = client.makeBidiStreamRequest(
      WatchMethods.watch,
      (bytes: Buffer) => bytes,
      decodeWatchResponse,
      metadata,
    );
    call.on("data", (response: ReturnType<typeof decodeWatchResponse>) => {
      const revisions = response.events.flatMap(({ kv }) => (kv === undefined ? [] : decodeKeyValue(kv).modRevision));
      this.#take({ ...response, revisions });
    });
    call.on("error", (error) => this.#end(error.message)).on("end", () => this.#end("without an error"));
    const createRequest = { ...newWatchCreateRequest(), key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
    call.write(Buffer.from(encodeWatchRequest({ createRequest })));
    return () => {
      call.cancel();
      client.close();
    };
  }

  #overJson({ clientUrl, key, rangeEnd = "", token }: PlainWatchOptions): () => void {
    const headers = token === undefined ? {} : { authorization: token };
    const call = request(`${clientUrl}/v3/watch`, { method: "POST", headers, agent: false }, (response) => {
      const lines = createInterface({ input: response });
      lines.on("line", (line) => this.#takeLine(line));
      lines.on("error", (error: Error) => this.#end(error.message)).on("close", () => this.#end("without an error"));
    });
    call.on("error", (error) => this.#end(error.message));
    call.end(JSON.stringify({ create_request: { key: btoa(key), range_end: btoa(rangeEnd) } }));
    return () => void call.destroy();
  }

  #takeLine(line: string): void {
    const { result } = JSON.parse(line) as JsonLine;
    if (result === undefined) return this.#end(line);
    const revisions = (result.events ?? []).map(({ kv }) => Number(kv.mod_revision));
    const compactRevision = Number(result.compact_revision ?? 0);
    this.#take({ ...result, compactRevision, cancelReason: result.cancel_reason, revisions });
  }
}
