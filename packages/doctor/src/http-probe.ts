/** Asks a port over HTTP, for what gRPC does not tell: metrics, the command line, and certificates. */
import type { X509Certificate } from "node:crypto";
import { get, type RequestOptions } from "node:http";
import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { errorText, timedOut, type NoResponse, withoutOpensslPrefix } from "@quorate/base";
import { type Endpoint, type TlsOptions, toNodeTls } from "@quorate/client";
import { hostLookups, readSystemCas } from "@quorate/platform";

export interface HttpProbeResult {
  /** Undefined unless the status is 200. */
  readonly body: string | undefined;
  /** Something has answered: with HTTP, or in the handshake of TLS. */
  readonly isAlive: boolean;
  /** Nothing listens at the port. */
  readonly isRefused: boolean;
  readonly certificate: X509Certificate | undefined;
  readonly error: string;
  /** Set if the deadline has passed. */
  readonly late?: NoResponse | undefined;
  /** By the `Date` header, the clock of the server is at least so far ahead of this machine, or behind if negative. */
  readonly clockAheadMs?: number | undefined;
}

const bodyBytesMax = 16 * 1024 * 1024;

/** The header has whole seconds, and was written at some time during the request. */
export function clockAhead(date: string | undefined, sentMs: number, receivedMs: number): number | undefined {
  const toldMs = Date.parse(date ?? "");
  return Number.isNaN(toldMs) ? undefined : Math.max(0, toldMs - receivedMs) + Math.min(0, toldMs + 1000 - sentMs);
}

/** Never rejects. */
export function getText(
  endpoint: Endpoint,
  path: string,
  tls: TlsOptions | undefined,
  timeoutMs: number,
): Promise<HttpProbeResult> {
  const { host, port } = endpoint;
  const dns = hostLookups.forSocket();
  const where = endpoint.unix ? { path: host } : { host, port, lookup: dns.lookup };
  const sentMs = Date.now();
  let clockAheadMs: number | undefined;
  let certificate: X509Certificate | undefined;
  let isAlive = false;
  let isOpen = false;
  const createConnection = (): Socket => {
    if (!endpoint.tls) return connect(where);
    const ca = tls?.ca ?? (tls?.insecureSkipVerify === true ? undefined : readSystemCas());
    const name = isIP(host) === 0 && !endpoint.unix ? { servername: host } : {};
    const socket = connectTls({ ...where, ...name, ...toNodeTls({ ...tls, ca }), ALPNProtocols: ["http/1.1"] });
    return socket.once("secureConnect", () => {
      isAlive = true;
      certificate = socket.getPeerX509Certificate();
    });
  };
  return new Promise((resolve) => {
    const finish = (body: string | undefined, error: unknown): void => {
      const { code = "" } = (error ?? {}) as NodeJS.ErrnoException;
      const late = code === "ABORT_ERR" ? timedOut(timeoutMs, isOpen) : undefined;
      const text = late === undefined ? withoutOpensslPrefix(errorText(error ?? "")) : (dns.whyLate() ?? late.why);
      resolve({
        body,
        // An alert during the handshake fails the waiting write. Then only the text names it.
        isAlive: isAlive || /alert/i.test(code === "EPROTO" ? text : code),
        isRefused: code === "ECONNREFUSED",
        certificate,
        error: text,
        late,
        clockAheadMs,
      });
    };
    const options: RequestOptions = {
      host: endpoint.unix ? "localhost" : host,
      port,
      path,
      createConnection: () => createConnection().once("connect", () => void (isOpen = true)),
      signal: AbortSignal.timeout(timeoutMs),
    };
    try {
      const request = get(options, (response) => {
        isAlive = true;
        clockAheadMs = clockAhead(response.headers.date, sentMs, Date.now());
        let body = "";
        response.setEncoding("utf8").on("data", (text: string) => {
          body += text;
          if (body.length > bodyBytesMax) request.destroy(new Error("the response is too long"));
        });
        response.on("error", (error) => finish(undefined, error));
        response.on("end", () =>
          response.statusCode === 200 ? finish(body, "") : finish(undefined, `status ${response.statusCode}`),
        );
      });
      request.on("error", (error) => finish(undefined, error));
    } catch (error) {
      finish(undefined, error);
    }
  });
}
