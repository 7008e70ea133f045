import type { IncomingMessage, ServerResponse } from "node:http";
import { TLSSocket } from "node:tls";
import { type Logger, noMember } from "@quorate/base";
import type { HttpExchange } from "@quorate/grpc";
import type { Member } from "@quorate/member";
import { type JsonGateway, gatewayPath } from "../gateway/gateway.ts";
import { refuseAsNotReady } from "../gateway/not-ready.ts";
import { metricsPath } from "../http/extra-listener.ts";
import { type HttpCall, Http2Call, NodeHttpCall } from "../http/http-call.ts";
import { isLibraryWebSocket, originKind, type OriginRules } from "../http/origins.ts";
import { requestUrl } from "../http/request-url.ts";
import { allowMethods, sendError, sendJson, sendText } from "../http/responses.ts";
import type { HealthCounters } from "../metrics/health-counters.ts";
import { debugVars } from "./debug-vars.ts";
import { handleHealth, handleProbe, probeAt } from "./health-checks.ts";
import { SharedText } from "./shared-text.ts";
import { handleV2Members } from "./v2-members.ts";

/** What the HTTP side of a client listener needs. */
export interface RouterParts extends OriginRules {
  readonly member: Member;
  readonly logger: Logger;
  readonly health: HealthCounters;
  readonly enableV2: boolean;
  /** Host names that requests without TLS may address. `*` allows all. */
  readonly hosts: readonly string[];
  versionJson(): string;
  metricsText(): string;
  /** Undefined with `--enable-grpc-gateway=false`. */
  gateway?(): JsonGateway | undefined;
  /** Rejects with `KvError` unless the request comes from an administrator, or authentication is off. */
  admitAdmin(call: HttpCall): Promise<void>;
  /** Returns why the member is fenced, or has not begun to serve clients. Undefined if it serves them. */
  notReady?(): string | undefined;
  /** Returns who cannot connect to this member yet. It serves clients, but `/readyz` fails. */
  notReached?(): Promise<string | undefined>;
  /** Returns why the member has sent its clients away. Then the checks for liveness fail too. */
  stall?(): string | undefined;
  /** Returns why the cluster commits nothing, although reads work. Only `/health` fails then. */
  writeStall?(): string | undefined;
  /** Why the member takes no writes. No liveness probe fails for that, because a restart would lose the data. */
  fileLoss?(): string | undefined;
}

const allowedMethods = "POST, GET, OPTIONS, PUT, DELETE";
const metricsType = "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";
const allowedHeaders = "accept, content-type, authorization";

/** The longest name in DNS. */
const hostLengthMax = 253;

/** Returns the host of a `Host` header without its port. */
const hostName = (header: string): string => header.replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1");

/** Answers HTTP requests that are not gRPC, by their path. */
export class Router {
  readonly #parts: RouterParts;
  readonly #metrics: SharedText;

  constructor(parts: RouterParts) {
    this.#parts = parts;
    this.#metrics = new SharedText(() => parts.metricsText());
  }

  /** Answers a request over HTTP/1.1. */
  readonly handle = (req: IncomingMessage, res: ServerResponse): void => {
    const call = new NodeHttpCall(req, res);
    if (req.socket instanceof TLSSocket || this.#isHost(call.header("host") ?? "")) this.#take(call);
    else
      sendText(
        call,
        421,
        "The Host header is not in --host-whitelist. Use an allowed host name, or add this one to the flag.\n",
      );
  };

  /** Like `handle`, but accepts any Host header. For listeners that show only metrics and health. */
  readonly handleFromAnywhere = (req: IncomingMessage, res: ServerResponse): void =>
    this.#take(new NodeHttpCall(req, res), false);

  /** Answers a request over HTTP/2 that is not gRPC. Only TLS listeners have such requests. */
  readonly handleHttp2 = (exchange: HttpExchange): void => this.#take(new Http2Call(exchange));

  /**
   * Protects against DNS rebinding: an attacker's web page can reach this server only with the name of the attacker's
   * host.
   */
  #isHost(header: string): boolean {
    const { hosts, logger } = this.#parts;
    if (hosts.length === 0 || hosts.includes("*")) return true;
    const host = hostName(header);
    if (hosts.includes(host)) return true;
    logger.log("warn", "refused a request whose Host header is not in --host-whitelist", {
      host: host.slice(0, hostLengthMax),
    });
    return false;
  }

  /** @param forPages check the origin of web pages (CORS), including preflight requests. */
  #take(call: HttpCall, forPages = true): void {
    if (forPages) {
      if (!this.#admitsOrigin(call))
        return sendError(call, 403, "The Origin header is not in --cors. Add the origin of this web page to the flag.");
      if (call.method === "OPTIONS") {
        call.answer(200, "", {});
        return;
      }
    }
    this.#route(call, forPages).catch((error: unknown) => {
      this.#parts.logger.log("warn", "an HTTP request failed with an internal error", {
        path: call.url.replace(/\?.*/s, ""),
        error: String(error),
      });
      if (call.answered) call.abandon();
      else sendError(call, 500, "Internal Server Error");
    });
  }

  async #route(call: HttpCall, isClientPort: boolean): Promise<void> {
    const { member, health } = this.#parts;
    // Without a leader, the checks on a metrics port have etcd's own texts.
    const isExplained = isClientPort || member.lead !== noMember || member.identity.fence !== undefined;
    const stall = this.#parts.stall?.();
    const notReady = stall ?? (isExplained ? this.#parts.notReady?.() : undefined);
    const gateway = isClientPort ? this.#parts.gateway?.() : undefined;
    const method = gatewayPath(call.url);
    if (gateway !== undefined && method !== undefined)
      return notReady === undefined ? await gateway.handle(call, method) : refuseAsNotReady(call, method, notReady);
    const at = requestUrl(call.url);
    if (at === undefined) {
      sendError(call, 400, "400 Bad Request");
      return;
    }
    const path = at.pathname;
    const probe = probeAt(path);
    if (notReady !== undefined && !metricsPath.test(path)) {
      sendError(call, 503, `not ready: ${notReady}`);
    } else if (path === "/version") {
      if (allowMethods(call, "GET")) sendJson(call, 200, this.#parts.versionJson());
    } else if (path === "/health") {
      // Liveness probes ask the metrics port with this parameter. A restart would not help a member that waits.
      const isLiveness = !isClientPort && at.searchParams.get("serializable") === "true";
      await handleHealth(
        member,
        health,
        call,
        at.searchParams,
        isLiveness ? stall : notReady,
        this.#parts.fileLoss?.() ?? this.#parts.writeStall?.(),
      );
    } else if (probe?.type === "livez") {
      await handleProbe(member, health, probe, call, at.searchParams, stall);
    } else if (probe?.type === "readyz") {
      await handleProbe(
        member,
        health,
        probe,
        call,
        at.searchParams,
        notReady,
        async () => this.#parts.notReady?.() ?? this.#parts.fileLoss?.() ?? (await this.#parts.notReached?.()),
      );
    } else if (path === "/metrics") {
      // All methods are allowed, as in Prometheus' own handler.
      call.answer(200, this.#metrics.bytes(), { "Content-Type": metricsType });
    } else if (path === "/debug/vars") {
      if (allowMethods(call, "GET")) {
        call.answer(200, debugVars(member), { "Content-Type": "application/json; charset=utf-8" });
      }
    } else if (this.#parts.enableV2 && (path === "/v2/members" || path.startsWith("/v2/members/"))) {
      await handleV2Members(member, path, call, () => this.#parts.admitAdmin(call));
    } else {
      sendError(call, 404, "404 page not found");
    }
  }

  /** Returns false for a foreign web page. A page in `--cors` gets the headers that let it read the response. */
  #admitsOrigin(call: HttpCall): boolean {
    const { cors, logger } = this.#parts;
    const any = cors.includes("*");
    const origin = any ? "*" : call.header("origin");
    if (origin === undefined || isLibraryWebSocket(call)) return true;
    const kind = originKind(this.#parts, { origin, host: call.header("host") ?? "", isTls: call.isTls });
    if (kind === "listed") {
      call.setHeader("Access-Control-Allow-Methods", allowedMethods);
      call.setHeader("Access-Control-Allow-Origin", origin);
      call.setHeader("Access-Control-Allow-Headers", allowedHeaders);
    } else if (kind === "foreign") {
      const fields = { origin: origin.slice(0, hostLengthMax), "remote-addr": call.peer.address };
      logger.log("warn", "refused a request whose Origin header is not in --cors", fields);
    }
    return kind !== "foreign";
  }
}
