/** The command `backup run`. */
import { once } from "node:events";
import { createServer } from "node:http";
import { AgentClock, agentSecret, metricsText, newMetrics, openTarget, periodMs, runAgent } from "@quorate/backup";
import { errorText, hexId, type Logger, parseHexId } from "@quorate/base";
import { Client } from "@quorate/client";
import { decodeText, limitYoungGeneration, NodeClock, toBindOptions } from "@quorate/platform";
import type { ContextWith } from "../ctl/context.ts";
import { CommandError, Exit } from "../io.ts";
import { consoleLogger } from "../utl/console-logger.ts";
import { badArgs, expectArguments, writeOutOf, givenText, withWork } from "../invocation.ts";
import type { backupRunOptions } from "./flags.ts";

/** The maximum of `--interval`. The alert for an old backup, and the wait of `verify`, assume this limit. */
const intervalMsMax = 60_000;
const stallMs = 30_000;
/** How long an S3 target retries a failed request. After that, the agent logs the failure and retries the job. */
const retryWindowMs = 10_000;
/** etcd sends up to 1,000 revisions at once. Above this size, the client asks for fragments. */
const responseBytesMax = 64 * 1024 * 1024;

type RunContext = ContextWith<typeof backupRunOptions>;

function period(c: RunContext, name: "keep" | "accept-keep" | "interval" | "snapshot-interval"): number {
  const text = c.options.get(name);
  const ms = periodMs(text);
  if (ms !== undefined && ms >= 1000) return ms;
  throw badArgs(`--${name} must be a period of at least 1s, such as 90m, 12h or 14d, not ${JSON.stringify(text)}`);
}

function keepOf(c: RunContext): number | undefined {
  if (!c.options.given("keep")) return undefined;
  return c.options.keep === "forever" ? Number.POSITIVE_INFINITY : period(c, "keep");
}

/** It names the period, so a flag that is left in the settings does not cover the next mistake. */
function acceptedKeepOf(c: RunContext): number | undefined {
  if (!c.options.given("accept-keep")) return undefined;
  if (!c.options.given("keep")) throw badArgs("--accept-keep needs --keep with the same period");
  return period(c, "accept-keep");
}

function intervalOf(c: RunContext): number {
  const ms = periodMs(c.options.interval) ?? 0;
  if (ms >= 1000 && ms <= intervalMsMax) return ms;
  throw badArgs(`--interval must be a period from 1s to 1m, not ${JSON.stringify(c.options.interval)}`);
}

function acceptedCluster(c: RunContext): string | undefined {
  const text = givenText(c, "accept-cluster");
  if (text === undefined) return undefined;
  const id = parseHexId(text);
  if (id === undefined) throw badArgs(`--accept-cluster must be a hexadecimal ID, not ${JSON.stringify(text)}`);
  return hexId(id);
}

/** Empty unless the agent logs in with the cluster key. The client has read and checked that file already. */
function clusterKeyText(c: RunContext): string {
  const path = givenText(c, "cluster-key");
  return path === undefined ? "" : decodeText(c.io.readFile(path));
}

async function serveMetrics(c: RunContext, text: () => string): Promise<void> {
  const address = givenText(c, "metrics-addr");
  if (address === undefined) return;
  const [, host = "", port] = /^(?:http:\/\/)?\[?([^/\]]*)\]?:(\d+)(?:\/|\/metrics)?$/.exec(address) ?? [];
  if (port === undefined) throw badArgs(`--metrics-addr must be like 127.0.0.1:2382, not ${JSON.stringify(address)}`);
  const server = createServer(({ url = "" }, response) => {
    if (url.split("?")[0] !== "/metrics") response.writeHead(404).end("The agent serves only /metrics.\n");
    else response.writeHead(200, { "content-type": "text/plain; version=0.0.4" }).end(text());
  });
  try {
    await once(server.listen(await toBindOptions({ host, port: Number(port) })), "listening");
  } catch (error) {
    throw badArgs(`--metrics-addr: ${errorText(error)}`);
  }
  c.own({ close: async () => server.close().closeAllConnections() });
}

export async function run(c: RunContext): Promise<number> {
  const [name = ""] = expectArguments(c.args, "a target");
  writeOutOf(c);
  const recipients = c.options.encryptTo;
  if (c.options.given("encrypt-to") && recipients.length === 0) throw badArgs("--encrypt-to is empty");
  const metrics = newMetrics();
  const settings = {
    keepMs: keepOf(c),
    acceptedKeepMs: acceptedKeepOf(c),
    intervalMs: intervalOf(c),
    stallMs,
    snapshotIntervalMs: period(c, "snapshot-interval"),
    acceptedClusterId: acceptedCluster(c),
    // The client logs in with its first call, so the agent can start before the cluster.
    client: c.own(
      new Client({ responseBytesMax, ...(await c.callerOptions()), followMembers: true, namesLastError: true }),
    ),
  };
  limitYoungGeneration();
  await serveMetrics(c, () => metricsText(metrics));
  const lines = consoleLogger(c.io);
  await withWork(c.io, async (work, endLine) => {
    const log: Logger["log"] = (...line) => {
      endLine();
      lines.log(...line);
    };
    const secret = recipients.length === 0 ? undefined : await agentSecret(name, clusterKeyText(c), { log });
    const target = await openTarget(name, c.io.variables, { recipients, secret, retryWindowMs, signal: work.signal });
    await runAgent({
      ...settings,
      ...work,
      target,
      metrics,
      logger: { log },
      clock: new AgentClock(new NodeClock(), { log }),
    });
  });
  if (metrics.waiting_bytes > 0)
    throw new CommandError(Exit.error, `stopped, but the target has not taken the revisions after ${metrics.revision}`);
  lines.log("info", "stopped", { revision: metrics.revision });
  return Exit.success;
}
