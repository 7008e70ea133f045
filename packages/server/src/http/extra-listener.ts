import { createServer, type RequestListener, type Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import type { CallPeer, Logger, Scheduler } from "@quorate/base";
import {
  type ConnectionAdmission,
  HttpConnections,
  oneByOne,
  Port,
  TlsGate,
  type TlsGateOptions,
} from "@quorate/platform";
import type { MemberUrl } from "@quorate/config";
import { isSecure, listenOptions } from "../network/listen-addresses.ts";
import { NodeHttpCall } from "./http-call.ts";
import { requestUrl } from "./request-url.ts";
import { sendError } from "./responses.ts";

/** The paths of metrics and health checks. */
export const metricsPath: RegExp = /^\/(?:metrics|health|(?:livez|readyz)(?:\/[^/]*)?)$/;

/** Restricts `handle` to metrics and health, because users of a metrics listener may not be allowed to read keys. */
export function metricsOnly(handle: RequestListener): RequestListener {
  return (req, res) => {
    if (metricsPath.test(requestUrl(req.url ?? "/")?.pathname ?? "")) handle(req, res);
    else sendError(new NodeHttpCall(req, res), 404, "404 page not found");
  };
}

export interface ExtraListenerOptions extends Pick<TlsGateOptions, "endpoint"> {
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  /** Required for an https URL. The checks of the flags ensure this. */
  readonly tls: TlsGateOptions["policy"] | undefined;
  readonly handle: RequestListener;
  readonly budget: ConnectionAdmission;
  readonly onDisconnected?: (peer: CallPeer, reason: string) => void;
  /** Returns what a client of gRPC is told. */
  readonly whyNoGrpc?: () => string;
}

/**
 * HTTP/2's GOAWAY, as the only frame. Without SETTINGS, no client counts the connection as usable, so none sends a call
 * here while other endpoints serve.
 */
function goAwayFrame(reason: string): Buffer {
  const frame = Buffer.concat([Buffer.alloc(17), Buffer.from(reason.slice(0, 1000))]);
  frame.writeUInt8(7, frame.writeUIntBE(frame.length - 9, 0, 3));
  return frame;
}

/** An HTTP/1.1 listener on a port without gRPC. */
export class ExtraListener {
  readonly #http: HttpServer;
  readonly #connections: HttpConnections;
  readonly #options: ExtraListenerOptions;
  readonly #ports: Port[] = [];

  constructor(options: ExtraListenerOptions) {
    this.#options = options;
    this.#http = createServer(oneByOne(options.scheduler, options.handle));
    this.#connections = new HttpConnections(this.#http, options.scheduler.clock, options.onDisconnected);
    const { whyNoGrpc } = options;
    if (whyNoGrpc === undefined) return;
    this.#http.on("clientError", ({ code }: NodeJS.ErrnoException, socket: Socket) => {
      if (code !== "HPE_PAUSED_H2_UPGRADE") socket.destroy();
      else if (socket.writable) socket.end(goAwayFrame(whyNoGrpc())).setTimeout(1000, () => socket.destroy());
    });
  }

  /** @returns the port number. @throws the listener's error. */
  async open(url: MemberUrl): Promise<number> {
    const { budget } = this.#options;
    const port = new Port({ budget, ...(isSecure(url) ? { secure: this.#gate(url) } : { plain: this.#serve }) });
    this.#ports.push(port);
    return await port.open(listenOptions(url));
  }

  readonly #serve = (socket: Socket): void => void this.#http.emit("connection", socket);

  #gate(url: MemberUrl): TlsGate {
    const { tls: policy, endpoint, logger, scheduler } = this.#options;
    if (policy === undefined)
      throw new Error(`cannot serve ${url.text}: there is no certificate; set --cert-file and --key-file`);
    return new TlsGate({
      policy,
      endpoint,
      logger,
      clock: scheduler.clock,
      protocols: this.#options.whyNoGrpc === undefined ? ["http/1.1"] : ["http/1.1", "h2"],
      onSecure: (socket, raw) => {
        this.#options.budget.onSecure(socket, raw);
        this.#serve(socket);
      },
    });
  }

  /** Like `close`, but a request that has arrived gets up to `graceMs` for its response. */
  async drain(graceMs: number): Promise<void> {
    for (const port of this.#ports) port.close();
    await this.#connections.drain(graceMs);
  }

  close(): void {
    for (const port of this.#ports) port.close();
    this.#connections.close();
  }
}
