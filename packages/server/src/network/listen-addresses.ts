import { connect, createServer, type ListenOptions, type Server } from "node:net";
import { NodeDisk, toBindOptions } from "@quorate/platform";
import type { MemberUrl, ServerConfig } from "@quorate/config";

export const isLocalSocket = ({ scheme }: MemberUrl): boolean => scheme === "unix" || scheme === "unixs";

export const isSecure = ({ scheme }: MemberUrl): boolean => scheme === "https" || scheme === "unixs";

/** Converts a URL to the address of a `Port`. */
export const listenOptions = (url: MemberUrl): ListenOptions =>
  isLocalSocket(url) ? { path: url.host } : { host: url.host, port: url.port };

/** Groups URLs that share an address, for example `http://` and `https://` URLs with the same port. */
export function groupByAddress(urls: readonly MemberUrl[]): MemberUrl[][] {
  const groups = new Map<string, MemberUrl[]>();
  for (const url of urls) {
    const host = url.host === "localhost" ? "127.0.0.1" : url.host;
    // Port 0 means any free port, so each such URL gets its own.
    const address = isLocalSocket(url) ? url.host : url.port === 0 ? url.text : `${host}:${url.port}`;
    groups.getOrInsert(address, []).push(url);
  }
  return [...groups.values()];
}

/**
 * Checks that all addresses are free, by listening on all of them at once for a moment. So the start fails before
 * anything is written to disk. Socket files that a killed process left behind are removed.
 *
 * @param standIn returns the URL to listen at in the place of a configured one, or undefined to skip it.
 * @throws an error of one line that names the flag.
 */
export async function checkAddresses(
  config: ServerConfig,
  standIn: (url: MemberUrl) => MemberUrl | undefined = (url) => url,
): Promise<void> {
  const groups = [
    ["--listen-peer-urls", config.listenPeerUrls],
    ["--listen-client-urls", config.listenClientUrls],
    ["--listen-client-http-urls", config.listenClientHttpUrls],
    ["--listen-metrics-urls", config.listenMetricsUrls],
  ] as const;
  const probes: Server[] = [];
  try {
    for (const [flag, urls] of groups) {
      for (const [url] of groupByAddress(urls)) {
        const probed = url !== undefined && (isLocalSocket(url) || url.port !== 0) ? standIn(url) : undefined;
        if (probed !== undefined) probes.push(await listen(flag, probed));
      }
    }
  } finally {
    await Promise.all(probes.map((probe) => new Promise((resolve) => probe.close(resolve))));
  }
}

async function listen(flag: string, url: MemberUrl): Promise<Server> {
  if (isLocalSocket(url) && (await isAbandoned(url.host))) new NodeDisk().remove(url.host);
  return await new Promise<Server>((resolve, reject) => {
    // Other members may connect already. The probe can close only after it has closed their connections.
    const probe = createServer((socket) => socket.destroy());
    const fail = (error: NodeJS.ErrnoException): void => {
      const host = url.host.includes(":") ? `[${url.host}]` : url.host;
      const address = isLocalSocket(url) ? `unix ${url.host}` : `tcp ${host}:${url.port}`;
      const why = error.code === "EADDRINUSE" ? "bind: address already in use" : error.message;
      reject(new Error(`${flag}: listen ${address}: ${why}`));
    };
    probe.once("error", fail);
    toBindOptions(listenOptions(url))
      .then((options) => probe.listen({ ...options, exclusive: true }, () => resolve(probe)))
      .catch(fail);
  });
}

/** Tells whether `path` is a socket file on which no process listens. */
function isAbandoned(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const caller = connect({ path });
    caller.once("connect", () => {
      caller.destroy();
      resolve(false);
    });
    // A connection to a regular file is refused too. Such a file must not be removed.
    caller.once("error", (error: NodeJS.ErrnoException) =>
      resolve(error.code === "ECONNREFUSED" && new NodeDisk().info(path)?.kind === "other"),
    );
  });
}
