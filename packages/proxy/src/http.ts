import { AlarmAction, AlarmType } from "@quorate/api";
import { errorText } from "@quorate/base";
import { get as httpGet, type IncomingMessage, type RequestListener, type ServerResponse } from "node:http";
import { get as httpsGet } from "node:https";
import { type TlsOptions, toNodeTls } from "@quorate/client";
import { readSystemCas } from "@quorate/platform";
import type { ProxyContext } from "./context.ts";
import { ignoreDenial } from "./permissions.ts";

const timeoutMs = 5000;

export interface HttpParts {
  readonly context: ProxyContext;
  /** Checks that clients can reach this proxy at its advertised address. */
  readonly checkSelf: () => Promise<void>;
  /** TLS to the members. */
  readonly tls: TlsOptions | undefined;
}

function sendText(response: ServerResponse, status: number, text: string, type = "text/plain; charset=utf-8"): void {
  const length = Buffer.byteLength(text);
  response.writeHead(status, {
    "Content-Type": type,
    "Content-Length": length,
    ...(status >= 400 && { "X-Content-Type-Options": "nosniff" }),
  });
  response.end(text);
}

async function sendHealth(response: ServerResponse, check: () => Promise<void>): Promise<void> {
  let reason = "";
  try {
    await check();
  } catch (error) {
    reason = errorText(error);
  }
  if (reason === "") sendText(response, 200, '{"health":"true","reason":""}');
  else sendText(response, 503, `${JSON.stringify({ health: "false", reason })}\n`);
}

/** @throws Error with etcd's reason. */
async function checkCluster({ client }: ProxyContext): Promise<void> {
  try {
    // A member checks the permission only after a quorum has confirmed the read.
    await client.range({ key: Uint8Array.of(0), limit: 1, keysOnly: true }, { timeoutMs }).catch(ignoreDenial);
  } catch (error) {
    throw new Error(`RANGE ERROR:${errorText(error)}`, { cause: error });
  }
  const alarm = (await client.alarm({ action: AlarmAction.GET }).catch(ignoreDenial))?.alarms[0];
  if (alarm !== undefined) throw new Error(`ALARM ${alarm.alarm === AlarmType.NOSPACE ? "NOSPACE" : "CORRUPT"}`);
}

/** Returns the metrics of the first member that answers. */
async function memberMetrics({ context, tls }: HttpParts): Promise<string> {
  let failure = "no endpoint";
  for (const endpoint of context.client.endpoints) {
    const isTls = endpoint.startsWith("https://") || (!endpoint.includes("://") && tls !== undefined);
    const url = `${isTls ? "https" : "http"}://${endpoint.replace(/^https?:\/\//, "")}/metrics`;
    try {
      return await fetchText(url, isTls ? (tls ?? {}) : undefined);
    } catch (error) {
      failure = errorText(error);
    }
  }
  throw new Error(failure);
}

function fetchText(url: string, tls: TlsOptions | undefined): Promise<string> {
  return new Promise((resolve, reject) => {
    const take = (message: IncomingMessage): void => {
      const parts: Buffer[] = [];
      message.on("data", (part: Buffer) => parts.push(part));
      message.once("end", () => resolve(Buffer.concat(parts).toString()));
      message.once("error", reject);
    };
    const signal = AbortSignal.timeout(timeoutMs);
    const request =
      tls === undefined
        ? httpGet(url, { signal }, take)
        : httpsGet(url, { ...toNodeTls({ ...tls, ca: tls.ca ?? readSystemCas() }), signal }, take);
    request.once("error", reject);
  });
}

/** Serves metrics and health. */
export function httpHandler(parts: HttpParts): RequestListener {
  const { context, checkSelf } = parts;
  const metricsType = "text/plain; version=0.0.4";
  const routes: Readonly<Record<string, (response: ServerResponse) => Promise<void>>> = {
    "/health": (response) => sendHealth(response, () => checkCluster(context)),
    "/proxy/health": (response) => sendHealth(response, checkSelf),
    "/proxy/metrics": async (response) => sendText(response, 200, context.metrics.text(), metricsType),
    "/metrics": async (response) => sendText(response, 200, await memberMetrics(parts), metricsType),
  };
  return (request, response) => {
    const path = (request.url ?? "").split("?", 1)[0] ?? "";
    const route = Object.hasOwn(routes, path) ? routes[path] : undefined;
    if (route === undefined) return sendText(response, 404, "404 page not found\n");
    if (request.method !== "GET") {
      response.setHeader("Allow", "GET");
      return sendText(response, 405, "Method Not Allowed\n");
    }
    route(response).catch((error: unknown) => sendText(response, 500, `${errorText(error)}\n`));
  };
}
