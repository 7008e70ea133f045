/**
 * Lets the tools use the settings of a member: `--peers`, `QUORATE_PEERS` and `QUORATE_CLUSTER_KEY`.
 *
 * With `QUORATE_PEERS`, a command reaches that cluster or none. It prefers the member on its own machine.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { errorText } from "@quorate/base";
import { parseEndpoint } from "@quorate/client";
import { CommandError, Exit, type Io } from "../io.ts";
import { memberVariable } from "./advice.ts";
import { Context } from "./context.ts";
import { tlsFileFlags } from "./credentials.ts";
import type { CtlOptions } from "./global-options.ts";
import { localEndpoints } from "./local-member.ts";
import { clientUrlsOf, type NamedPeers, namedPeers } from "./named-peers.ts";

/** The result of a connection attempt. `other`: TCP connected, but a later step such as the TLS handshake failed. */
type Answer = "connected" | "refused" | "unknown" | "other";

async function answerOf(socket: Socket, event: string, signal: AbortSignal): Promise<Answer> {
  let isThere = false;
  socket.on("error", () => undefined).once("connect", () => (isThere = true));
  const failed = (): Answer => (signal.aborted ? "unknown" : isThere ? "other" : "refused");
  const answer = await once(socket, event, { signal }).then((): Answer => "connected", failed);
  // A graceful close leaves no warning in the log of the member.
  if (answer === "connected") socket.resume().end().unref();
  else socket.destroy();
  return answer;
}

async function refuses(endpoint: string, timeoutMs: number): Promise<boolean> {
  const { host, port } = parseEndpoint(endpoint);
  return (await answerOf(connect(port, host), "connect", AbortSignal.timeout(timeoutMs))) === "refused";
}

/**
 * Tells whether the cluster key fits the endpoints. False if the first endpoint that answers has no TLS or another CA.
 * Without an answer, the command will wait.
 */
async function fitsKey(path: string, endpoints: readonly string[], timeoutMs: number): Promise<boolean> {
  if (endpoints.some((text) => /^(http|unixs?):/i.test(text))) return false;
  const { clientCredentials, readClusterKey } = await import("@quorate/platform/cluster-key");
  const tls = await import("node:tls");
  const own = await clientCredentials(readClusterKey(path), "root");
  const signal = AbortSignal.timeout(timeoutMs);
  const answers = endpoints.map(async (text) => {
    const { host, port } = parseEndpoint(text);
    // Skip the check of the host name. The command checks it later, and explains a mismatch.
    const answer = await answerOf(
      tls.connect({ ...own, host, port, checkServerIdentity: () => undefined }),
      "secureConnect",
      signal,
    );
    if (answer === "refused" || answer === "unknown") throw new Error(`${text} does not answer`);
    return answer === "connected";
  });
  return await Promise.any(answers).catch(() => true);
}

/** Finds the endpoints, and sets `--cluster-key` if its variable applies. @throws CommandError */
export async function contextWithMemberSettings(
  io: Io,
  options: CtlOptions,
  words: readonly string[],
): Promise<Context> {
  const variable = (name: string): string => memberVariable(io.variables, name);
  const timeoutMs = options.dialTimeout || 2000;
  const hasOwnTls = options.firstGiven(...tlsFileFlags, "insecure-skip-tls-verify") !== undefined;
  const key = hasOwnTls ? "" : variable("QUORATE_CLUSTER_KEY");
  const takeKey = (): void => options.replace("cluster-key", key);
  const isTyped = options.given("peers");
  const list = isTyped ? options.peers.join() : variable("QUORATE_PEERS");
  const hasPeers = !options.given("endpoints") && (isTyped || list !== "");
  const peersWith = (isTls: boolean, keyPath: string): Promise<NamedPeers> =>
    namedPeers(list, isTls, keyPath, timeoutMs).catch((error: unknown) => {
      throw new CommandError(Exit.badArgs, errorText(error));
    });
  const isTls = hasOwnTls || key !== "" || /https:/i.test(list);
  const c = new Context(io, options, words);
  if (hasPeers && (isTyped || (await refuses(c.endpoints.join(), timeoutMs)))) {
    if (key !== "") takeKey();
    c.endpoints = await clientUrlsOf(await peersWith(isTls, options.clusterKey), !isTyped);
    return c;
  }
  const unusable = (error: unknown): void => io.err(`Warning: QUORATE_CLUSTER_KEY is not used: ${errorText(error)}\n`);
  const fits = key === "" ? undefined : await fitsKey(key, c.endpoints, timeoutMs).catch(unusable);
  if (fits === true) takeKey();
  if (!hasPeers) return c;
  // Members may use TLS for their clients, and none between them.
  const peers = await peersWith(isTls && !/http:/i.test(list), fits === false ? key : options.clusterKey);
  c.endpoints = await localEndpoints(c, list, peers, key !== "" && fits !== true);
  return c;
}
