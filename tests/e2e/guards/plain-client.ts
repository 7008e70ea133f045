import { readFileSync } from "node:fs";
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { createSecureContext } from "node:tls";
import {
  decodeWatchResponse,
  encodePutRequest,
  encodeRangeRequest,
  encodeWatchRequest,
  KVMethods,
  newWatchCreateRequest,
  type RangeRequest,
  WatchMethods,
  type WatchResponse,
} from "@quorate/api";
import type { Program, Scope } from "../../support/index.ts";

export const largeKeys = { key: Buffer.from("large/"), rangeEnd: Buffer.from("large0") };

/** One context for all connections, because each new one would load the CAs of the system. */
export const anyCertificate = { rejectUnauthorized: false, secureContext: createSecureContext() };

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

export const watchRequest = (key: string, startRevision = 0): Buffer =>
  framed(encodeWatchRequest({ createRequest: { ...newWatchCreateRequest(), key: Buffer.from(key), startRevision } }));

/** Resolves with "ok", or with the reason why the call has failed. */
export function outcomeOf(stream: ClientHttp2Stream): Promise<string> {
  let outcome: string | undefined;
  const take = (fields: Record<string, unknown>): void => {
    if (fields["grpc-status"] === "0") outcome = "ok";
    else if (fields["grpc-status"] !== undefined) outcome = decodeURIComponent(String(fields["grpc-message"]));
  };
  stream.on("response", take).on("trailers", take);
  return new Promise((resolve) => stream.on("close", () => resolve(outcome ?? `reset with ${stream.rstCode}`)));
}

export interface PlainWatch {
  readonly stream: ClientHttp2Stream;
  readonly counts: { created: number; refused: number; events: number };
}

/** One connection of `node:http2`. It never reconnects or retries, so a test sees each refusal. */
export class PlainClient {
  readonly session: ClientHttp2Session;

  constructor(scope: Scope, url: string) {
    this.session = connect(url, { maxSessionMemory: 2000, ...anyCertificate }).on("error", () => undefined);
    scope.defer(() => this.session.destroy());
  }

  open(path: string, headers: Record<string, string> = {}): ClientHttp2Stream {
    const fields = { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" };
    return this.session.request({ ...fields, ...headers }).on("error", () => undefined);
  }

  /** Sends a request, and does not read the response yet. */
  ask(path: string, message: Uint8Array, timeoutMs = 100_000): ClientHttp2Stream {
    return this.open(path, { "grpc-timeout": `${timeoutMs}m` }).end(framed(message));
  }

  call(path: string, message: Uint8Array, timeoutMs?: number): Promise<string> {
    return outcomeOf(this.ask(path, message, timeoutMs).resume());
  }

  put(key: string, value: Uint8Array = Buffer.from("value"), timeoutMs?: number): Promise<string> {
    return this.call(KVMethods.put, encodePutRequest({ key: Buffer.from(key), value }), timeoutMs);
  }

  range(request: Partial<RangeRequest>, timeoutMs?: number): Promise<string> {
    return this.call(KVMethods.range, encodeRangeRequest(request), timeoutMs);
  }

  /** Opens one stream with a watch for each key. */
  watch(keys: readonly string[]): PlainWatch {
    const counts = { created: 0, refused: 0, events: 0 };
    const count = ({ created, canceled, events }: WatchResponse): void => {
      if (canceled) counts.refused += 1;
      else if (created) counts.created += 1;
      counts.events += events.length;
    };
    let rest = Buffer.alloc(0);
    const stream = this.open(WatchMethods.watch).on("data", (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1)) {
        const end = 5 + rest.readUInt32BE(1);
        count(decodeWatchResponse(rest.subarray(5, end)));
        rest = rest.subarray(end);
      }
    });
    stream.write(Buffer.concat(keys.map((key) => watchRequest(key))));
    return { stream, counts };
  }

  /** Stores values of 500 kB below `largeKeys`. */
  async fill(megabytes: number): Promise<void> {
    for (let i = 0; i < 2 * megabytes; i++) {
      const outcome = await this.put(`large/${i}`, Buffer.alloc(500_000, "x"));
      if (outcome !== "ok") throw new Error(outcome);
    }
  }
}

export const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));

/** Returns the different outcomes of some calls. */
export const outcomes = async (calls: readonly Promise<string>[]): Promise<string[]> => [
  ...new Set(await Promise.all(calls)),
];

export const peakMib = ({ pid }: Program): number =>
  Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;

/** The resident pages of files, above all those of Node's program. The kernel drops them before it kills a process. */
export const fileMib = ({ pid }: Program): number =>
  Number(/^RssFile:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024;
