/** Finds the handler for a path. */
import { Status } from "@quorate/base";
import type { ServerCall, ServerStream } from "./calls.ts";

/** Serves one unary call. It must call `respond` or `fail` once, now or later. */
export type GrpcUnaryHandler = (call: ServerCall) => void;
/** Serves one streaming call. Called when the headers have arrived. Messages may follow immediately. */
export type GrpcStreamHandler = (call: ServerStream) => void;

export interface GrpcRoute {
  readonly path: string;
  readonly unary: GrpcUnaryHandler | undefined;
  readonly stream: GrpcStreamHandler | undefined;
  /** See `lastingPaths` of the server. */
  readonly isLasting: boolean;
}

export class GrpcRoutes {
  readonly #byPath = new Map<string, GrpcRoute>();
  readonly #services = new Set<string>();
  readonly #lastingPaths: ReadonlySet<string>;
  #unknown: GrpcStreamHandler = (call) => {
    call.fail(Status.unimplemented, this.describe(call.path));
  };
  /** Serves all paths without a route of their own. */
  fallback: GrpcRoute;

  constructor(lastingPaths: ReadonlySet<string>) {
    this.#lastingPaths = lastingPaths;
    this.fallback = { path: "", unary: undefined, stream: this.#unknown, isLasting: false };
  }

  /** @throws TypeError if the path does not have the form `/service/method`, or already has a handler. */
  add(path: string, unary: GrpcUnaryHandler | undefined, stream: GrpcStreamHandler | undefined): void {
    const cut = path.lastIndexOf("/");
    if (!path.startsWith("/") || cut <= 1 || cut === path.length - 1)
      throw new TypeError(`invalid method path ${path}; it must have the form /service/method`);
    if (this.#byPath.has(path)) throw new TypeError(`${path} has a handler already`);
    this.#byPath.set(path, { path, unary, stream, isLasting: this.#lastingPaths.has(path) });
    this.#services.add(path.slice(1, cut));
  }

  setUnknown(handler: GrpcStreamHandler | undefined): void {
    this.fallback = { path: "", unary: undefined, stream: handler ?? this.#unknown, isLasting: false };
  }

  find(path: string): GrpcRoute {
    return this.#byPath.get(path) ?? this.fallback;
  }

  /** Tells why a path has no handler, with grpc-go's text. */
  describe(path: string): string {
    const name = path.startsWith("/") ? path.slice(1) : path;
    const cut = name.lastIndexOf("/");
    if (cut < 0) return `malformed method name: ${JSON.stringify(path)}`;
    const service = name.slice(0, cut);
    if (!this.#services.has(service)) return `unknown service ${service}`;
    return `unknown method ${name.slice(cut + 1)} for service ${service}`;
  }
}
