/** Watches that record the revisions of their events. They use Quorate's gRPC client. */
import { decodeKeyValue, decodeWatchResponse, encodeWatchRequest, newWatchCreateRequest } from "@quorate/api";
import { type ClientCall, GrpcClient, type GrpcClientOptions } from "@quorate/grpc";
import { type Scope, waitFor } from "../../support/index.ts";
import { bytes } from "./kv-client.ts";

const messageBytesMax = 256 * 1024 * 1024;

/** Connects to one member. The scope closes the connection. */
export function connectTo(scope: Scope, clientUrl: string, options: Partial<GrpcClientOptions> = {}): GrpcClient {
  const { hostname, port } = new URL(clientUrl);
  const target = { host: hostname, port: Number(port) };
  const client = new GrpcClient({ target, receiveMessageBytesMax: messageBytesMax, ...options });
  // oxlint-disable-next-line typescript/no-floating-promises -- it waits for the open streams, which end with their member
  scope.defer(() => void client.close());
  return client;
}

export interface WatchRange {
  readonly key: string;
  readonly rangeEnd?: string;
  readonly startRevision?: number;
}

/** A watch with its own stream. */
export class OpenWatch {
  /** The revision of each event, in the order of arrival. */
  readonly revisions: number[] = [];
  created = false;
  /** Set if the history that the watch needs was compacted. */
  compactRevision = 0;
  ended = false;
  readonly #call: ClientCall;

  constructor(client: GrpcClient, { key, rangeEnd = "", startRevision = 0 }: WatchRange) {
    this.#call = client.stream("/etcdserverpb.Watch/Watch");
    this.#call.onMessage((message) => this.#take(message));
    this.#call.onStatus(() => {
      this.ended = true;
    });
    const createRequest = { ...newWatchCreateRequest(), key: bytes(key), rangeEnd: bytes(rangeEnd), startRevision };
    this.#call.write(encodeWatchRequest({ createRequest }));
  }

  #take(message: Uint8Array): void {
    const { created, compactRevision, events } = decodeWatchResponse(message);
    this.created ||= created;
    this.compactRevision ||= compactRevision;
    for (const { kv } of events) this.revisions.push(decodeKeyValue(kv ?? new Uint8Array(0)).modRevision);
  }

  get last(): number {
    return this.revisions.at(-1) ?? 0;
  }

  pause(): void {
    this.#call.pause();
  }

  resume(): void {
    this.#call.resume();
  }

  cancel(): void {
    this.#call.cancel();
  }
}

/** Opens watches and waits until the server has created all of them. */
export async function openWatches(client: GrpcClient, ranges: readonly WatchRange[]): Promise<OpenWatch[]> {
  const watches = ranges.map((range) => new OpenWatch(client, range));
  await waitFor(`${ranges.length} watches to be created`, () => watches.every(({ created }) => created), {
    timeoutMs: 60_000,
  });
  return watches;
}
