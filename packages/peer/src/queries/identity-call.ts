/** The call with which members of Quorate exchange their identities. etcd answers its path with the status 404. */
import type { ClientRequest } from "node:http";
import { dialFailure } from "@quorate/platform";
import { Dialer, type DialSettings } from "../dialing/dialer.ts";

export const identityPath = "/quorate/identity";
/** The limit for requests and responses. It has room for the longest permitted URLs and names of 30 members. */
export const identityBytesMax: number = 1024 * 1024;

export type IdentityResult =
  | { readonly kind: "answer"; readonly body: string }
  | { readonly kind: "foreign" }
  | { readonly kind: "closed" }
  | { readonly kind: "silent"; readonly error: string; readonly isOpen: boolean };

async function callAt(dialer: Dialer, url: string, body: string, timeoutMs: number): Promise<IdentityResult> {
  let isOpen = false;
  const onRequest = (request: ClientRequest): void => {
    request.once("socket", (socket) =>
      socket.once("connect", () => {
        isOpen = true;
      }),
    );
  };
  try {
    const answer = await dialer.exchange(url, "POST", identityPath, {
      headers: { "Content-Type": "application/json" },
      body: Buffer.from(body),
      timeoutMs,
      repeatable: false,
      answerBytesMax: identityBytesMax,
      onRequest,
    });
    if (answer.status === 200) return { kind: "answer", body: answer.body };
    return answer.status === 404
      ? { kind: "foreign" }
      : { kind: "silent", error: `status ${answer.status}`, isOpen: true };
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === "ECONNREFUSED" || code === "ENOENT") return { kind: "closed" };
    return { kind: "silent", error: dialFailure(cause as Error, url), isOpen };
  }
}

/** Calls all URLs of one member at once, over new connections. Returns the first response, or the most telling failure. */
export async function callIdentity(
  urls: readonly string[],
  body: string,
  { timeoutMs, tls, localAddress, portFor }: DialSettings & { readonly timeoutMs: number },
): Promise<IdentityResult> {
  const dialer = new Dialer({ dialTimeoutMs: timeoutMs, tls, localAddress, portFor, closesConnections: true });
  const calls = urls.map((url) => callAt(dialer, url, body, timeoutMs));
  const failure = Promise.all(calls).then(
    (results): IdentityResult =>
      results.find((result) => result.kind === "silent" && result.isOpen) ??
      results.find(({ kind }) => kind === "silent") ?? { kind: "closed" },
  );
  const firsts = calls.map(async (call) => {
    const result = await call;
    return result.kind === "answer" || result.kind === "foreign" ? result : await failure;
  });
  try {
    return await Promise.race([...firsts, ...(calls.length === 0 ? [failure] : [])]);
  } finally {
    dialer.close();
  }
}
