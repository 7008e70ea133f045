/**
 * Signed requests to S3, and their repetition. They use `node:http`, because `fetch` cannot be given authorities or a
 * limit for silence.
 */
import { createHash } from "node:crypto";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { errorText } from "@quorate/base";
import { readBytes, readSystemAuthorities } from "@quorate/platform";
import type { XmlElement } from "@rgrove/parse-xml";
import { BackupError, StoreError, type StoreFailure } from "../errors.ts";
import { pause } from "../work.ts";
import type { S3Location } from "./location.ts";
import { joined } from "./store.ts";

export interface S3Request {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** Undefined for the bucket itself. */
  readonly path?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

const attemptsMax = 5;
const firstPauseMs = 100;
const silenceMsMax = 30_000;

export const childrenOf = (parent: XmlElement | undefined, name: string): XmlElement[] =>
  (parent?.children ?? []).filter((child): child is XmlElement => "name" in child && child.name === name);

export const fieldOf = (parent: XmlElement | undefined, name: string): string =>
  childrenOf(parent, name)[0]?.text ?? "";

/** Classifies an error of S3. The completion of an upload can fail after it has sent the status 200. */
export function failureOf(status: number, code: string): StoreFailure {
  if (code === "NoSuchKey") return "missing";
  const mayPass = ["RequestTimeout", "OperationAborted", "BadDigest"].includes(code);
  return mayPass || [200, 408, 429].includes(status) || (status >= 500 && status !== 501) ? "away" : "refused";
}

const encoded = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`);

async function documentOf(response: IncomingMessage): Promise<XmlElement | undefined> {
  const { parseXml } = await import("../backup-libraries.ts");
  const text = (await joined(response)).toString().trim();
  try {
    return parseXml(text).root ?? undefined;
  } catch {
    // The answer is empty, or the page of a proxy.
    return undefined;
  }
}

export class S3Requests {
  readonly #location: S3Location;
  readonly #authorities: Buffer | string | undefined;

  constructor(location: S3Location) {
    this.#location = location;
    const { authoritiesFile } = location;
    try {
      this.#authorities = authoritiesFile === "" ? readSystemAuthorities() : readBytes(authoritiesFile);
    } catch (error) {
      throw new BackupError(`cannot read AWS_CA_BUNDLE: ${errorText(error)}`);
    }
  }

  /** Makes one attempt. The caller must read the response, and pass errors to `backOff`. */
  async open({ method, path, query = {}, headers, body }: S3Request): Promise<IncomingMessage> {
    const { AwsV4Signer } = await import("../backup-libraries.ts");
    const { bucketUrl, prefix, region, credentials } = this.#location;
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
      const options = { method, headers: signed, timeout: silenceMsMax, ca: this.#authorities };
      const request = (url.protocol === "https:" ? httpsRequest : httpRequest)(url, options, resolve);
      request.on("timeout", () => request.destroy(new Error(`no answer for ${silenceMsMax / 1000} s`)));
      request.on("error", reject).end(body);
    });
    if ((response.statusCode ?? 0) >= 300) throw this.#refusal(response, await documentOf(response));
    return response;
  }

  #refusal({ statusCode = 0, headers }: IncomingMessage, document: XmlElement | undefined): StoreError {
    const { name, region } = this.#location;
    const code = fieldOf(document, "Code");
    const words = [...new Set([code, fieldOf(document, "Message")])].filter(Boolean).join(": ");
    const home = String(headers["x-amz-bucket-region"] ?? fieldOf(document, "Region")) || region;
    const access = "Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, and the policy of the bucket.";
    const advice = home !== region ? `Set AWS_REGION=${home}.` : statusCode === 403 ? access : undefined;
    const message = `${name} answers with status ${statusCode}: ${words || "this is no answer of S3"}`;
    return new StoreError(failureOf(statusCode, code), message, advice);
  }

  /** Waits with exponential backoff and jitter. @throws StoreError if no further attempt should be made. */
  async backOff(error: unknown, attempts: number): Promise<void> {
    const { name, bucketUrl } = this.#location;
    const known =
      error instanceof StoreError
        ? error
        : new StoreError("away", `cannot reach ${name} at ${new URL(bucketUrl).origin}: ${errorText(error)}`);
    if (known.failure !== "away" || attempts >= attemptsMax) throw known;
    await pause(Math.random() * firstPauseMs * 2 ** attempts);
  }

  /** Repeats a request until it succeeds. @param field an element that only a successful answer has. */
  async call(request: S3Request, field?: string): Promise<{ etag: string; document: XmlElement | undefined }> {
    for (let attempts = 1; ; attempts++) {
      try {
        const response = await this.open(request);
        const document = await documentOf(response);
        if (field !== undefined && childrenOf(document, field).length === 0) throw this.#refusal(response, document);
        return { etag: response.headers.etag ?? "", document };
      } catch (error) {
        await this.backOff(error, attempts);
      }
    }
  }
}
