/**
 * Signed requests to S3, and their repetition. They use `node:http`, because `fetch` cannot be given CAs or a
 * limit for silence.
 */
import { createHash } from "node:crypto";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { errorText } from "@quorate/base";
import type { XmlElement } from "@rgrove/parse-xml";
import { StoreError, type StoreFailure } from "../errors.ts";
import { pause } from "../work.ts";
import type { S3Location } from "./location.ts";
import { S3Access, silenceMsMax } from "./s3-access.ts";
import { concatChunks } from "./store.ts";

export interface S3Request {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** Undefined for the bucket itself. */
  readonly path?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

/** How long a request is repeated, after its first attempts. */
export interface RetryWindow {
  readonly retryWindowMs?: number;
  /** Ends the patience. */
  readonly signal?: AbortSignal;
}

const attemptsMin = 5;
const retryWindowMsDefault = 120_000;
const pauseMs = { first: 100, max: 5000, askedMax: 300_000 } as const;
const endedCredentials: readonly string[] = [
  "ExpiredToken",
  "InvalidToken",
  "InvalidAccessKeyId",
  "TokenRefreshRequired",
];
/** The codes with which Alibaba's OSS, Tencent's COS, Huawei's OBS and Volcengine's TOS refuse the bucket in the path. */
const pathStyleRefusals: readonly string[] = [
  "SecondLevelDomainForbidden",
  "PathStyleDomainForbidden",
  "VirtualHostDomainRequired",
  "InvalidPathAccess",
];

class Refusal extends StoreError {
  retryAfterMs = 0;
}

/** `Retry-After` has seconds or a date. The date counts from that of the answer, because the own clock may differ. */
export function retryAfterMs({ "retry-after": after = "", date = "" }: IncomingMessage["headers"]): number {
  const ms = /^[\d.]+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - (Date.parse(date) || Date.now());
  return Math.min(Math.max(0, ms || 0), pauseMs.askedMax);
}

export const xmlChildren = (parent: XmlElement | undefined, name: string): XmlElement[] =>
  (parent?.children ?? []).filter((child): child is XmlElement => "name" in child && child.name === name);

export const fieldOf = (parent: XmlElement | undefined, name: string): string =>
  xmlChildren(parent, name)[0]?.text ?? "";

/** Classifies an error of S3. The completion of an upload can fail after it has sent the status 200. */
export function s3FailureOf(status: number, code: string): StoreFailure {
  if (code === "NoSuchKey") return "missing";
  const mayPass = ["RequestTimeout", "OperationAborted", "BadDigest"].includes(code);
  return mayPass || [200, 408, 429].includes(status) || (status >= 500 && status !== 501) ? "away" : "refused";
}

const encoded = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`);

async function documentOf(response: IncomingMessage): Promise<XmlElement | undefined> {
  const { parseXml } = await import("../backup-libraries.ts");
  const text = (await concatChunks(response)).toString().trim();
  try {
    return parseXml(text).root ?? undefined;
  } catch {
    // The answer is empty, or the page of a proxy.
    return undefined;
  }
}

export class S3Requests {
  readonly #location: S3Location;
  readonly #access: S3Access;
  readonly #retryWindow: RetryWindow;
  /** Before the first answer, a failure may come from a typo, so requests give up sooner. */
  #hasAnswered = false;
  #bucketUrl: string;

  constructor(location: S3Location, retryWindow: RetryWindow) {
    this.#location = location;
    this.#bucketUrl = location.bucketUrl;
    this.#access = new S3Access(location);
    this.#retryWindow = retryWindow;
  }

  /** Makes one attempt. The caller must read the response, and pass errors to the result of `retries`. */
  async open({ method, path, query = {}, headers, body }: S3Request): Promise<IncomingMessage> {
    const { AwsV4Signer } = await import("../backup-libraries.ts");
    const { virtualUrl, prefix, region } = this.#location;
    const bucketUrl = this.#bucketUrl;
    const credentials = await this.#access.credentials();
    const agents = await this.#access.agents();
    const url = new URL([bucketUrl, ...(path === undefined ? [] : (prefix + path).split("/").map(encoded))].join("/"));
    const pairs = Object.entries(query).map(([name, value]) => `${name}=${encoded(value)}`);
    url.search = pairs.join("&");
    const sha256 = createHash("sha256").update(body ?? "");
    const all = {
      ...headers,
      "x-amz-content-sha256": sha256.digest("hex"),
      // Buckets with Object Lock require it.
      ...(body && { "content-md5": createHash("md5").update(body).digest("base64") }),
    };
    const signer = new AwsV4Signer({ ...credentials, service: "s3", region, method, url: url.href, headers: all });
    const signed = Object.fromEntries((await signer.sign()).headers);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const [send, agent] =
        url.protocol === "https:" ? [httpsRequest, agents.httpsAgent] : [httpRequest, agents.httpAgent];
      const request = send(url, { method, headers: signed, timeout: silenceMsMax, agent }, resolve);
      const giveUp = (): void => {
        const error = new Error(`no answer for ${silenceMsMax / 1000} s`);
        request.destroy(error);
        reject(error);
      };
      // The request has no socket, and so no timeout, until a proxy has answered.
      const connecting = setTimeout(giveUp, silenceMsMax).unref();
      request.on("socket", () => clearTimeout(connecting)).setTimeout(silenceMsMax, giveUp);
      request.on("error", reject).end(body);
    });
    this.#hasAnswered = true;
    // A proxy that refuses the tunnel has shown no certificate, so its codes must not count as those of the server.
    const isFromProxy = url.protocol === "https:" && !("encrypted" in response.socket);
    // A proxy or a login page can answer with 200 in place of the server.
    const { etag = "", "content-type": type = "" } = response.headers;
    const isForeign = etag === "" && (method === "PUT" || (method === "GET" && type.startsWith("text/html")));
    if ((response.statusCode ?? 0) < 300 && !isForeign) return response;
    const told = await documentOf(response);
    const document = isFromProxy ? undefined : told;
    const refusal = this.#refusal(response, document);
    const code = fieldOf(document, "Code");
    if (pathStyleRefusals.includes(code) && bucketUrl !== virtualUrl) {
      this.#bucketUrl = virtualUrl;
      throw new StoreError("away", refusal.message);
    }
    const isRenewed = endedCredentials.includes(code) && (await this.#access.maybeRenew(credentials));
    throw isRenewed ? new StoreError("away", refusal.message) : refusal;
  }

  #refusal({ statusCode = 0, headers }: IncomingMessage, document: XmlElement | undefined): Refusal {
    const { name, region } = this.#location;
    const code = fieldOf(document, "Code");
    const words = [...new Set([code, fieldOf(document, "Message")])].filter(Boolean).join(": ");
    const home = String(headers["x-amz-bucket-region"] ?? fieldOf(document, "Region")) || region;
    const access = "Check the credentials, and the policy of the bucket.";
    const advice = home !== region ? `Set AWS_REGION=${home}.` : statusCode === 403 ? access : undefined;
    const foreign = `this answer from ${this.#access.route} is not one of S3${statusCode < 300 ? ", and has no ETag" : ""}`;
    const message = `${name} answers with status ${statusCode}: ${words || foreign}`;
    const refusal = new Refusal(s3FailureOf(statusCode, code), message, advice);
    refusal.retryAfterMs = retryAfterMs(headers);
    return refusal;
  }

  /**
   * Returns the function to call after each failure of one request. It waits with exponential backoff and jitter, and
   * throws a `StoreError` if no further attempt should be made.
   */
  retries(): (error: unknown) => Promise<void> {
    const { retryWindowMs = retryWindowMsDefault, signal } = this.#retryWindow;
    let attempts = 0;
    let endMs: number | undefined;
    return async (error) => {
      const unreached = `cannot reach ${this.#location.name} at ${this.#access.route}: ${errorText(error)}`;
      const known = error instanceof StoreError ? error : new StoreError("away", unreached);
      if (known.failure !== "away") throw known;
      endMs ??= performance.now() + retryWindowMs;
      // This comes before giving up, because an agent would ask again at once.
      const askedMs = known instanceof Refusal ? known.retryAfterMs : 0;
      await pause(askedMs, signal);
      const isStopping = signal?.aborted === true;
      const mayRetry = this.#hasAnswered && !isStopping && performance.now() < endMs;
      if ((++attempts >= attemptsMin && !mayRetry) || (isStopping && askedMs > 0)) throw known;
      await pause(Math.random() * Math.min(pauseMs.first * 2 ** attempts, pauseMs.max), signal);
    };
  }

  /** Repeats a request until it succeeds. @param field an element that only a successful answer has. */
  async call(request: S3Request, field?: string): Promise<{ etag: string; document: XmlElement | undefined }> {
    for (const backOff = this.retries(); ;) {
      try {
        const response = await this.open(request);
        const document = await documentOf(response);
        if (field !== undefined && xmlChildren(document, field).length === 0) throw this.#refusal(response, document);
        return { etag: response.headers.etag ?? "", document };
      } catch (error) {
        await backOff(error);
      }
    }
  }
}
