/** Sends one question to a peer URL, and tells an answer, a refused connection and silence apart. */
import type { ClientRequest } from "node:http";
import { answered, type RpcResult, noResponse, timedOut } from "@quorate/base";
import { dialFailure, tlsFaultOf } from "@quorate/platform";
import { DeadlineError, Dialer, type DialSettings, type ExchangeOptions, type HttpAnswer } from "../dialing/dialer.ts";
import { statusPath } from "../host.ts";

export interface AskOptions extends DialSettings {
  /** The time limit from the start of the connection to the end of the response. */
  readonly timeoutMs: number;
  /** From `keptConnections`. The question may then arrive twice. Without it, the question gets a new connection. */
  readonly kept?: Dialer | undefined;
}

export interface HttpQuestion extends Pick<ExchangeOptions, "headers" | "body" | "answerBytesMax"> {
  readonly method?: string;
  readonly path: string;
}

/** Returns connections that questions share. Unused ones close by themselves. */
export const keptConnections = (dial: DialSettings): Dialer =>
  new Dialer({ ...dial, dialTimeoutMs: 0, ageMsMax: 20_000 });

/** Never rejects. */
export async function askAt(url: string, question: HttpQuestion, options: AskOptions): Promise<RpcResult<HttpAnswer>> {
  const { timeoutMs, kept, tls, localAddress, portFor } = options;
  const { method = "GET", path, ...rest } = question;
  const dialer = kept ?? new Dialer({ dialTimeoutMs: 0, tls, localAddress, portFor, closesConnections: true });
  let isOpen = false;
  let isAfterHandshake = false;
  const onRequest = (request: ClientRequest): void => {
    request.once("socket", (socket) => {
      isOpen = request.reusedSocket;
      if (socket.connecting) socket.once("connect", () => void (isOpen = true));
      if (!request.reusedSocket) socket.once("secureConnect", () => void (isAfterHandshake = true));
    });
    request.once("response", () => void (isAfterHandshake = false));
  };
  try {
    return answered(await dialer.exchange(url, method, path, { ...rest, timeoutMs, repeatable: true, onRequest }));
  } catch (cause) {
    if (cause instanceof DeadlineError) {
      const late = timedOut(timeoutMs, isOpen);
      return { ...late, why: cause.lookupText ?? late.why };
    }
    const error = cause as NodeJS.ErrnoException;
    if (error.code === "ECONNREFUSED" || error.code === "ENOENT") return { kind: "closed" };
    return { ...noResponse(dialFailure(error, url), isOpen), tlsFault: tlsFaultOf(error, url, isAfterHandshake) };
  } finally {
    if (kept === undefined) dialer.close();
  }
}

/** Returns a function that asks for the status. Its connections have no age limit, so that the status has no gaps. */
export function statusCaller(
  dial: DialSettings,
): (url: string, body: Uint8Array, timeoutMs: number) => Promise<RpcResult<HttpAnswer>> {
  const kept = new Dialer({ ...dial, dialTimeoutMs: 0 });
  const headers = { "Content-Type": "application/protobuf" };
  const question = { method: "POST", path: statusPath, headers, answerBytesMax: 16 * 1024 * 1024 };
  return (url, body, timeoutMs) => askAt(url, { ...question, body }, { timeoutMs, kept });
}
