import { isMissingFile, StoreError } from "../errors.ts";
import type { S3Location } from "./location.ts";
import { xmlChildren, fieldOf, type RetryWindow, S3Requests } from "./s3-requests.ts";
import type { Chunks, ObjectStore } from "./store.ts";

/** S3 takes 10,000 parts of at least 5 MiB, so a file can have 78 GiB. Some servers need parts of equal size. */
export const uploadPartBytes: number = 8 * 1024 * 1024;

/** Yields at least one part. A part is valid until the next one is read. */
async function* partsOf(content: Chunks): AsyncGenerator<{ body: Uint8Array; isLast: boolean }, void> {
  let buffer = Buffer.alloc(0);
  let used = 0;
  for await (const chunk of content) {
    const needed = Math.min(uploadPartBytes, used + chunk.length);
    if (needed > buffer.length) buffer = Buffer.concat([buffer], Math.min(uploadPartBytes, 2 * needed));
    for (let at = 0; at < chunk.length;) {
      if (used === uploadPartBytes) {
        yield { body: buffer, isLast: false };
        used = 0;
      }
      const fitting = chunk.subarray(at, at + uploadPartBytes - used);
      buffer.set(fitting, used);
      used += fitting.length;
      at += fitting.length;
    }
  }
  yield { body: buffer.subarray(0, used), isLast: true };
}

export class S3Store implements ObjectStore {
  readonly name: string;
  readonly #prefix: string;
  readonly #requests: S3Requests;

  constructor(location: S3Location, retryWindow: RetryWindow) {
    this.name = location.name;
    this.#prefix = location.prefix;
    this.#requests = new S3Requests(location, retryWindow);
  }

  pages(folder: string): AsyncGenerator<string[], void> {
    return this.#namesAfter(this.#prefix + (folder && `${folder}/`));
  }

  /** Yields the rest of each name that starts with `prefix`, up to the next slash. */
  async *#namesAfter(prefix: string): AsyncGenerator<string[], void> {
    for (let token = ""; ;) {
      const query = { "list-type": "2", delimiter: "/", prefix, ...(token !== "" && { "continuation-token": token }) };
      const { document } = await this.#requests.call({ method: "GET", query }, "Name");
      const files = xmlChildren(document, "Contents").map((one) => fieldOf(one, "Key"));
      const folders = xmlChildren(document, "CommonPrefixes").map((one) => fieldOf(one, "Prefix"));
      yield [...files, ...folders].map((key) => key.slice(prefix.length).replace(/\/$/, ""));
      // A page may be short or empty although more follow.
      if (fieldOf(document, "IsTruncated") !== "true") return;
      token = fieldOf(document, "NextContinuationToken");
      if (token === "") throw new StoreError("refused", `the server of ${this.name} does not support ListObjectsV2`);
    }
  }

  /** A broken download continues where it has ended. */
  async *read(path: string): AsyncGenerator<Uint8Array, void> {
    for (let backOff = this.#requests.retries(), at = 0; ;) {
      try {
        const headers = at === 0 ? {} : { range: `bytes=${at}-` };
        const response = await this.#requests.open({ method: "GET", path, headers });
        // Some servers answer a range with the status 200.
        if (at > 0 && response.headers["content-range"]?.startsWith(`bytes ${at}-`) !== true)
          response.destroy(new Error("the download cannot be continued"));
        for await (const chunk of response as AsyncIterable<Buffer>) {
          at += chunk.length;
          backOff = this.#requests.retries();
          yield chunk;
        }
        return;
      } catch (error) {
        // Older Ceph refuses to read a missing file if the policy allows listings only below a prefix.
        if (error instanceof StoreError && error.failure === "refused" && !(await this.#isListed(path)))
          throw new StoreError("missing", `${this.name} has no file ${path}`);
        await backOff(error);
      }
    }
  }

  async #isListed(path: string): Promise<boolean> {
    for await (const page of this.#namesAfter(this.#prefix + path)) if (page.includes("")) return true;
    return false;
  }

  async makeFolder(): Promise<void> {
    // S3 has only prefixes.
  }

  async write(path: string, content: Chunks): Promise<void> {
    const requests = this.#requests;
    const parts: string[] = [];
    let uploadId = "";
    try {
      for await (const { body, isLast } of partsOf(content)) {
        if (isLast && uploadId === "") {
          await requests.call({ method: "PUT", path, body });
          return;
        }
        uploadId ||= await this.#beginUpload(path);
        const partNumber = String(parts.length + 1);
        const { etag } = await requests.call({ method: "PUT", path, query: { partNumber, uploadId }, body });
        parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${etag}</ETag></Part>`);
      }
      const body = Buffer.from(`<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);
      await requests.call({ method: "POST", path, query: { uploadId }, body }, "ETag");
    } catch (error) {
      if (uploadId !== "") await requests.call({ method: "DELETE", path, query: { uploadId } }).catch(() => undefined);
      throw error;
    }
  }

  async #beginUpload(path: string): Promise<string> {
    const request = { method: "POST", path, query: { uploads: "" } } as const;
    return fieldOf((await this.#requests.call(request, "UploadId")).document, "UploadId");
  }

  async remove(path: string): Promise<void> {
    try {
      await this.#requests.call({ method: "DELETE", path });
    } catch (error) {
      if (!isMissingFile(error)) throw error;
    }
  }
}
