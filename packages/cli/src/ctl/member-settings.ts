/**
 * Lets the tools use the settings of a member: `--peers`, `QUORATE_PEERS` and `QUORATE_CLUSTER_KEY`.
 *
 * A shell may have the variables for another cluster than the one that a command reaches without them. So they apply only
 * where the command would fail otherwise.
 */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { text as readText } from "node:stream/consumers";
import type { SecureContext } from "node:tls";
import { cleanSetting, errorText, typedVariableName } from "@quorate/base";
import { parseEndpoint } from "@quorate/client";
import { isOnThisMachine, parseContacts, resolveContacts } from "@quorate/server/contacts";
import { CommandError, Exit, type Io } from "../io.ts";
import type { Option, Options } from "../pflag.ts";
import { tlsFileFlags } from "./credentials.ts";

/** `other`: a connection without the awaited event. */
type Answer = "connected" | "refused" | "unknown" | "other";

async function answerOf(socket: Socket, event: string, signal: AbortSignal): Promise<Answer> {
  let isThere = false;
  socket.on("error", () => undefined).once("connect", () => (isThere = true));
  const failed = (): Answer => (signal.aborted ? "unknown" : isThere ? "other" : "refused");
  const answer = await once(socket, event, { signal }).then((): Answer => "connected", failed);
  // An orderly end leaves no warning in the log of the member.
  if (answer === "connected") socket.resume().end().unref();
  else socket.destroy();
  return answer;
}

/** False if the first endpoint that answers has no TLS or another authority. Without an answer, the command will wait. */
async function fitsKey(path: string, endpoints: readonly string[], timeoutMs: number): Promise<boolean> {
  if (endpoints.some((text) => /^(http|unixs?):/i.test(text))) return false;
  const { clientCredentials, readClusterKey } = await import("@quorate/platform/cluster-key");
  const [tls, own] = [await import("node:tls"), await clientCredentials(readClusterKey(path), "root")];
  const signal = AbortSignal.timeout(timeoutMs);
  const answers = endpoints.map(async (text) => {
    const { host, port } = parseEndpoint(text);
    // The command itself checks the name, and explains a wrong one.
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

interface ListedMember {
  readonly peerURLs: readonly string[];
  readonly clientURLs?: readonly string[];
}

async function membersAt(
  url: string,
  secureContext: SecureContext | undefined,
  signal: AbortSignal,
): Promise<ListedMember[]> {
  const { get } = url.startsWith("https:") ? await import("node:https") : await import("node:http");
  // The members of one key trust each other at any address.
  const options = {
    signal,
    agent: false,
    ...(secureContext && { secureContext, checkServerIdentity: () => undefined }),
  };
  const body = await new Promise<string>((resolve, reject) => {
    get(`${url}/members`, options, (response) => resolve(readText(response))).on("error", reject);
  });
  return (JSON.parse(body) as ListedMember[]).filter(({ peerURLs }) => Array.isArray(peerURLs));
}

async function peerContextOf(file: string): Promise<SecureContext> {
  const { materialFor, readClusterKey } = await import("@quorate/platform/cluster-key");
  const versions = { minVersion: "TLSv1.2", maxVersion: undefined, ciphers: undefined } as const;
  return (await materialFor(readClusterKey(file), "members", { file, name: "operator", hosts: [], versions }))
    .clientContext;
}

/** A machine that no answer lists gets the default of `quorate start`: the port below its peer port. */
async function clientUrlsOf(peers: string, isTls: boolean, options: Options, timeoutMs: number): Promise<string[]> {
  const keyPath = options.string("cluster-key");
  const urls = await resolveContacts(parseContacts(peers, isTls), timeoutMs);
  const context = keyPath === "" ? undefined : await peerContextOf(keyPath);
  // The credentials of a client do not open the peer port.
  const [asked, signal] = [isTls && context === undefined ? [] : urls, AbortSignal.timeout(timeoutMs)];
  const members = await Promise.any(asked.map((url) => membersAt(url, context, signal))).catch(() => []);
  // The health check of a member that is down must fail, even if the others are healthy.
  const local = options.given("peers") ? [] : members.filter(({ peerURLs }) => peerURLs.some(isOnThisMachine));
  const listed = urls.map(
    (url) =>
      members.find(({ peerURLs }) => peerURLs.includes(url))?.clientURLs?.[0] ??
      url.replace(/\d+$/, (port) => String(Number(port) - 1)),
  );
  return [...new Set([...listed, ...local.flatMap(({ clientURLs }) => clientURLs?.[0] ?? [])])];
}

/** Sets `--cluster-key` if its variable applies. @returns the endpoints. @throws CommandError */
export async function takeMemberSettings(io: Io, options: Options): Promise<readonly string[]> {
  const variable = (name: string): string => cleanSetting(io.variables[typedVariableName(io.variables, name)] ?? "");
  const [endpoints, timeoutMs] = [options.strings("endpoints"), options.number("dial-timeout") || 2000];
  const hasOwnTls = [...tlsFileFlags, "insecure-skip-tls-verify"].some((name) => options.given(name));
  const key = hasOwnTls ? "" : variable("QUORATE_CLUSTER_KEY");
  const takeKey = (): void => options.set(options.find("cluster-key") as Option, key);
  const lacksLocal = async (): Promise<boolean> =>
    (await answerOf(connect(2379, "127.0.0.1"), "connect", AbortSignal.timeout(timeoutMs))) === "refused";
  if (
    options.given("endpoints") ||
    !(options.given("peers") || (variable("QUORATE_PEERS") !== "" && (await lacksLocal())))
  ) {
    const unusable = (error: unknown): void =>
      io.err(`Warning: QUORATE_CLUSTER_KEY is not used: ${errorText(error)}\n`);
    if (key !== "" && (await fitsKey(key, endpoints, timeoutMs).catch(unusable)) === true) takeKey();
    return endpoints;
  }
  if (key !== "") takeKey();
  const peers = options.given("peers") ? options.strings("peers").join() : variable("QUORATE_PEERS");
  const isTls = hasOwnTls || key !== "" || /https:/i.test(peers);
  return await clientUrlsOf(peers, isTls, options, timeoutMs).catch((error: unknown) => {
    throw new CommandError(Exit.badArgs, errorText(error));
  });
}
