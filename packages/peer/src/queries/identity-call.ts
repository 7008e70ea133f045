/** The call with which members of Quorate exchange their identities. etcd answers its path with the status 404. */
import { type RpcResult, hexId, type MemberId } from "@quorate/base";
import type { HttpAnswer } from "../dialing/dialer.ts";
import { headerOf, serverFrom } from "../headers.ts";
import { askAt, type AskOptions } from "./ask.ts";
import { raceUrls } from "./url-race.ts";

export const identityPath = "/quorate/identity";
/** The limit for requests and responses. It has room for the longest permitted URLs and names of 30 members. */
export const identityBytesMax: number = 1024 * 1024;

/** Calls one machine. @param member prefers its answer to that of another member at one of `urls`. */
export function callIdentity(
  urls: readonly string[],
  json: string,
  options: AskOptions,
  member?: MemberId,
): Promise<RpcResult<HttpAnswer>> {
  const headers = { "Content-Type": "application/json" };
  const body = Buffer.from(json);
  const question = { method: "POST", path: identityPath, headers, body, answerBytesMax: identityBytesMax };
  // Waiting machines do not name themselves.
  const isOther = (from: string | undefined): boolean =>
    from !== undefined && member !== undefined && from !== hexId(member);
  return raceUrls(urls, {
    timeoutMs: options.timeoutMs,
    send: (url, timeoutMs) => askAt(url, question, { ...options, timeoutMs }),
    isDoubtful: (answer) => ![200, 404].includes(answer.status) || isOther(headerOf(answer.headers, serverFrom)),
  });
}
