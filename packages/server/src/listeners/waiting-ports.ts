/** The ports of a machine that waits for its cluster. It is live, but not ready. */
import type { RequestListener } from "node:http";
import type { Logger, Scheduler } from "@quorate/base";
import { backupPath, type WaitingHost } from "@quorate/member";
import { type JoinerRoutes, identityPath, listenAsJoiner } from "@quorate/peer";
import { ConnectionBudget } from "@quorate/platform";
import type { ServerConfig } from "@quorate/config";
import { answerProbe, probeAt, sendHealth } from "../endpoints/health-checks.ts";
import { gatewayPath } from "../gateway/gateway.ts";
import { refuseAsNotReady } from "../gateway/not-ready.ts";
import { ExtraListener } from "../http/extra-listener.ts";
import { type HttpCall, NodeHttpCall } from "../http/http-call.ts";
import { requestUrl } from "../http/request-url.ts";
import { sendError, sendText } from "../http/responses.ts";
import { MetricsWriter } from "../metrics/exposition.ts";
import { leaderMetrics } from "../metrics/member.ts";
import { groupByAddress } from "../network/listen-addresses.ts";
import type { TlsPolicies } from "../tls/policies.ts";

interface WaitingParts {
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly scheduler: Scheduler;
  readonly tls: TlsPolicies;
}

function metricsOf({ reason, awaitsBootstrap }: WaitingHost): string {
  const metrics = new MetricsWriter();
  if (awaitsBootstrap === true) leaderMetrics(metrics, { hasLeader: false, isLeader: false });
  metrics.own("quorate_machine_waiting", 1);
  metrics.own("quorate_machine_waiting_info", [[{ reason }, 1]]);
  return metrics.text();
}

/**
 * Before a bootstrap, each check that needs no quorum passes, as with etcd. A machine that waits for a running cluster
 * passes only the probes for liveness, because a load balancer has better members to choose from.
 */
async function answer(call: HttpCall, host: WaitingHost, isClientPort: boolean): Promise<void> {
  const { reason, awaitsBootstrap = false } = host;
  const at = requestUrl(call.url);
  if (at === undefined) return sendError(call, 400, "400 Bad Request");
  const { pathname: path, searchParams: query } = at;
  const probe = probeAt(path);
  if (probe?.type === "livez") return await answerProbe(probe, call, query, () => undefined);
  if (probe !== undefined && awaitsBootstrap) {
    return await answerProbe(probe, call, query, (_name, isRead) => {
      if (isRead) throw new Error(reason);
    });
  }
  if (path === "/health") {
    const isLiveness = query.get("serializable") === "true" && (awaitsBootstrap || !isClientPort);
    return sendHealth(call, isLiveness ? "" : `NOT READY: ${reason}`);
  }
  if (path === "/metrics") return sendText(call, 200, metricsOf(host));
  // As at a member, so that a client port in --peers is noticed.
  if (path === identityPath) return sendError(call, 404, "404 page not found");
  sendError(call, 503, `not ready: ${reason}`);
}

/** @throws the listener's error. */
export async function openWaitingPorts(
  { config, logger, scheduler, tls }: WaitingParts,
  host: WaitingHost,
): Promise<{ close(): Promise<void> }> {
  const routes: JoinerRoutes = new Map([
    [identityPath, async (body: Buffer) => ({ status: 200, body: await host.answer(body.toString()) })],
    [backupPath, (body: Buffer) => host.receive(body)],
  ]);
  const handlerOf =
    (isClientPort: boolean): RequestListener =>
    (request, response) => {
      const call = new NodeHttpCall(request, response);
      const method = config.enableGrpcGateway ? gatewayPath(call.url) : undefined;
      response.setHeader("Connection", "close");
      if (method !== undefined) return refuseAsNotReady(call, method, host.reason);
      answer(call, host, isClientPort).catch(() => call.abandon());
    };
  const shared = { scheduler, logger, budget: new ConnectionBudget({ clock: scheduler.clock }) };
  const clients = new ExtraListener({
    ...shared,
    handle: handlerOf(true),
    tls: tls.client,
    endpoint: "client",
    whyNoGrpc: () => host.reason,
  });
  const metrics = new ExtraListener({ ...shared, handle: handlerOf(false), tls: tls.metrics, endpoint: "metrics" });
  const peerUrls = config.listenPeerUrls.map((url) => url.text);
  const peers = await listenAsJoiner(peerUrls, routes, { clock: scheduler.clock, logger, tls: tls.peer });
  const close = (): Promise<void> => {
    clients.close();
    metrics.close();
    return peers.close();
  };
  try {
    for (const [url] of groupByAddress([...config.listenClientUrls, ...config.listenClientHttpUrls]))
      if (url !== undefined) await clients.open(url);
    for (const url of config.listenMetricsUrls) await metrics.open(url);
  } catch (error) {
    await close();
    throw error;
  }
  return { close };
}
