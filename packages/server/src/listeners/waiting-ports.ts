/** The ports of a machine that waits for its cluster. It is live, but not ready. */
import type { RequestListener } from "node:http";
import type { Logger, Scheduler } from "@quorate/base";
import { backupPath, type WaitingHost } from "@quorate/member";
import { type JoinerRoutes, identityPath, listenAsJoiner } from "@quorate/peer";
import { ConnectionBudget } from "@quorate/platform";
import type { ServerConfig } from "../flags/index.ts";
import { gatewayPath } from "../gateway/gateway.ts";
import { refuseAsNotReady } from "../gateway/not-ready.ts";
import { ExtraListener } from "../http/extra-listener.ts";
import { NodeHttpCall } from "../http/http-call.ts";
import { MetricsWriter } from "../metrics/exposition.ts";
import { groupByAddress } from "../network/listen-addresses.ts";
import type { TlsPolicies } from "../tls/policies.ts";

interface WaitingParts {
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly scheduler: Scheduler;
  readonly tls: TlsPolicies;
}

function answerTo(path: string, reason: string): [status: number, text: string] {
  if (/^\/livez(\/|$)/.test(path)) return [200, "ok\n"];
  // As at a member, so that a client port in --peers is noticed.
  if (path === identityPath) return [404, "404 page not found\n"];
  if (path === "/health") return [503, `${JSON.stringify({ health: "false", reason: `NOT READY: ${reason}` })}\n`];
  if (path !== "/metrics") return [503, `not ready: ${reason}\n`];
  const metrics = new MetricsWriter();
  metrics.own("quorate_machine_waiting", 1);
  metrics.own("quorate_machine_waiting_info", [[{ reason }, 1]]);
  return [200, metrics.text()];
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
  const handle: RequestListener = (request, response) => {
    const { url = "" } = request;
    const method = config.enableGrpcGateway ? gatewayPath(url) : undefined;
    response.setHeader("Connection", "close");
    if (method !== undefined) return refuseAsNotReady(new NodeHttpCall(request, response), method, host.reason);
    const [status, text] = answerTo(url.replace(/\?.*/s, ""), host.reason);
    const headers = { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" };
    response.writeHead(status, headers).end(text);
  };
  const shared = { scheduler, logger, handle, budget: new ConnectionBudget({ clock: scheduler.clock }) };
  const clients = new ExtraListener({ ...shared, tls: tls.client, endpoint: "client", whyNoGrpc: () => host.reason });
  const metrics = new ExtraListener({ ...shared, tls: tls.metrics, endpoint: "metrics" });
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
