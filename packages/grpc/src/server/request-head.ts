/** The parsed headers of a request. Identical header lists are parsed only once. */
import { parseTimeout } from "../deadline.ts";
import { FieldKind } from "../h2/header-field.ts";
import type { HeaderList } from "../h2/hpack-decoder.ts";
import type { GrpcRoute } from "./routes.ts";

/** The request has no grpc-timeout. */
export const noTimeout = -1;
/** The value of grpc-timeout is malformed. */
export const badTimeout = -2;

export class RequestHead {
  readonly list: HeaderList;
  method = "";
  scheme = "";
  authority = "";
  path = "";
  contentType = "";
  encoding: string | undefined = undefined;
  timeout = "";
  /** Milliseconds, `noTimeout` or `badTimeout`. */
  timeoutMs: number = noTimeout;
  /** -1 if the request has no content-length. */
  contentLength = -1;
  readonly isGrpc: boolean;
  /** Tells why the request is malformed (RFC 9113 §8.1.1). Undefined if it is valid. */
  readonly fault: string | undefined;
  /** The handler for the path. Set by the first request with this list. */
  route: GrpcRoute | undefined = undefined;

  constructor(list: HeaderList) {
    this.list = list;
    this.fault = this.#read();
    this.isGrpc = isGrpcContentType(this.contentType);
  }

  /** Returns the cached head of this list, or parses it. */
  static of(list: HeaderList): RequestHead {
    if (list.cached instanceof RequestHead) return list.cached;
    const head = new RequestHead(list);
    list.cached = head;
    return head;
  }

  #read(): string | undefined {
    let pseudo = true;
    let seen = 0;
    for (const field of this.list.fields) {
      const { kind, value } = field;
      if (kind >= FieldKind.method && kind <= FieldKind.path) {
        if (!pseudo) return "a pseudo-field after a normal field";
        if ((seen & (1 << kind)) !== 0) return "a repeated pseudo-field";
        seen |= 1 << kind;
        if (kind === FieldKind.method) this.method = value;
        else if (kind === FieldKind.scheme) this.scheme = value;
        else if (kind === FieldKind.authority) this.authority = value;
        else this.path = value;
        continue;
      }
      pseudo = false;
      if (kind === FieldKind.other) continue;
      const fault = this.#readField(kind, value);
      if (fault !== undefined) return fault;
    }
    if (this.method === "") return "no :method";
    if (this.method === "CONNECT") return undefined;
    if (this.scheme === "") return "no :scheme";
    return this.path === "" ? "no :path" : undefined;
  }

  #readField(kind: number, value: string): string | undefined {
    switch (kind) {
      case FieldKind.contentType:
        this.contentType = value;
        return undefined;
      case FieldKind.te:
        return value === "trailers" ? undefined : "a te other than trailers";
      case FieldKind.grpcTimeout:
        this.timeout = value;
        this.timeoutMs = parseTimeout(value);
        if (this.timeoutMs < 0) this.timeoutMs = badTimeout;
        return undefined;
      case FieldKind.grpcEncoding:
        this.encoding = value;
        return undefined;
      case FieldKind.host:
        if (this.authority === "") this.authority = value;
        return undefined;
      case FieldKind.contentLength: {
        if (!/^\d{1,15}$/.test(value)) return "a content-length that is not a number";
        const length = Number(value);
        if (this.contentLength >= 0 && this.contentLength !== length) return "two content-lengths";
        this.contentLength = length;
        return undefined;
      }
      case FieldKind.status:
        return ":status in a request";
      case FieldKind.forbidden:
        return "a field that HTTP/2 does not allow";
      default:
        return undefined;
    }
  }
}

/** Tells whether the value is `application/grpc`, optionally with a subtype after `+` or parameters after `;`. */
function isGrpcContentType(value: string): boolean {
  if (value === "application/grpc") return true;
  if (!value.startsWith("application/grpc")) return false;
  const next = value.charAt("application/grpc".length);
  return next === "+" || next === ";";
}
