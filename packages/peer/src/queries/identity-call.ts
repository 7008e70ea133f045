/** The call with which members of Quorate exchange their identities. etcd answers its path with the status 404. */
import { type Asked, findFastest } from "@quorate/base";
import type { HttpAnswer } from "../dialing/dialer.ts";
import { askAt, type AskOptions, mostInformative } from "./ask.ts";

export const identityPath = "/quorate/identity";
/** The limit for requests and responses. It has room for the longest permitted URLs and names of 30 members. */
export const identityBytesMax: number = 1024 * 1024;

/** Calls all URLs of one member at once. Returns the first usable response, or the most telling other result. */
export async function callIdentity(
  urls: readonly string[],
  json: string,
  options: AskOptions,
): Promise<Asked<HttpAnswer>> {
  const headers = { "Content-Type": "application/json" };
  const body = Buffer.from(json);
  const question = { method: "POST", path: identityPath, headers, body, answerBytesMax: identityBytesMax };
  const calls = urls.map((url) => askAt(url, question, options));
  const usable = await findFastest(calls, async (call) => {
    const result = await call;
    return result.kind === "answer" && [200, 404].includes(result.value.status);
  });
  return usable ?? mostInformative(await Promise.all(calls));
}
