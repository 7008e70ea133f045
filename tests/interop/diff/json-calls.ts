/** Sends a request in its JSON form, through the gateway or over gRPC. protobufjs encodes it, not the code under test. */
import http from "node:http";
import { methods } from "@quorate/calls";
import type protobuf from "protobufjs";
import { methodOf } from "../../fuzz/engine/schema.ts";
import { masked } from "./answers.ts";
import type { Side } from "./pair.ts";

export const b64 = (text: string): string => Buffer.from(text, "latin1").toString("base64");

/** The first response of a call, or its error. */
export interface Reply {
  readonly code: number;
  readonly message: string;
  readonly body?: Record<string, unknown>;
  /** Only from the gateway. */
  readonly status?: number;
}

export type Send = (side: Side, path: string, body: object, token?: string) => Promise<Reply>;

const timeoutMs = 10_000;

/** Returns the status and the first line of the response. */
export function post(
  side: Side,
  route: string,
  text: string,
  headers: Record<string, string> = {},
): Promise<[number, string]> {
  return new Promise((resolve, reject) => {
    const options = { method: "POST", headers, agent: false, signal: AbortSignal.timeout(timeoutMs) };
    const request = http.request(`${side.member.clientUrl}/v3/${route}`, options, (response) => {
      let body = "";
      const done = (): void => {
        resolve([response.statusCode ?? 0, masked(body.split("\n")[0] ?? "", side.mask)]);
        request.destroy();
      };
      response.setEncoding("utf8").on("end", done);
      response.on("data", (chunk: string) => (body += chunk).includes("\n") && done());
    });
    request.on("error", reject).end(text);
  });
}

export const overJson: Send = async (side, path, request, token) => {
  const route = methods.get(path)?.http[0] ?? "";
  const [status, text] = await post(
    side,
    route,
    JSON.stringify(request),
    token === undefined ? {} : { Authorization: token },
  );
  const parsed = JSON.parse(text) as Record<string, unknown>;
  const failure = (typeof parsed["error"] === "object" ? parsed["error"] : parsed) as Partial<Reply>;
  if (failure.code !== undefined) return { status, code: failure.code, message: failure.message ?? "" };
  return { status, code: 0, message: "", body: (parsed["result"] as Reply["body"]) ?? parsed };
};

export const overGrpc: Send = (side, path, request, token) => {
  const method = methodOf(path);
  const input = method.resolvedRequestType as protobuf.Type;
  const output = method.resolvedResponseType as protobuf.Type;
  return new Promise((resolve) => {
    const call = side.open(path.slice(1), token === undefined ? {} : { token });
    const timer = setTimeout(() => call.cancel(), timeoutMs);
    call.onMessage((message) => {
      const body = output.toObject(output.decode(message), { longs: String, enums: String, bytes: String });
      resolve({
        code: 0,
        message: "",
        body: JSON.parse(masked(JSON.stringify(body), side.mask)) as Record<string, unknown>,
      });
      call.cancel();
    });
    call.onStatus(({ code, message }) => {
      clearTimeout(timer);
      resolve({ code, message: masked(message, side.mask) });
    });
    call.write(input.encode(input.fromObject(request)).finish());
    if (method.requestStream !== true) call.end();
  });
};
