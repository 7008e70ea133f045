/** Random changes of HTTP/1.1 requests that Node's parser still accepts, so that they reach our handlers. */
import type { SeededRandom } from "@quorate/base";
import { mutatedJson } from "./json.ts";
import { mutated, pick, toBytes } from "./mutate.ts";
import { mutatedMessage } from "./protobuf.ts";

const methods = ["GET", "GET", "POST", "PUT", "DELETE", "HEAD", "OPTIONS", "PATCH"];
/** For path traversal. A filter and a router may disagree about which of them separate the parts of a path. */
const separators = ["/", "\\", "%2F", "%5C"];
const urlParts = ["/", "//", "/..", "\\..", "\\", "/%2e%2e", "%2F", "%", "%00", "%ff", "?", "&", "=", "#", "http://a"];

interface RequestParts {
  readonly method: string;
  readonly url: string;
  /** Lines without `Content-Length`. */
  readonly headers: readonly string[];
  readonly body: Uint8Array;
}

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

/** Splits any bytes as if they were one request. */
function partsOf(input: Uint8Array): RequestParts {
  const [head = ""] = latin1(input).split("\r\n\r\n", 1);
  const [line = "", ...lines] = head.split("\r\n");
  const [method = "", url = ""] = line.split(" ");
  const headers = lines.filter((header) => !header.startsWith("Content-Length"));
  return { method, url, headers, body: input.subarray(head.length + 4) };
}

/** @param words paths, parts of queries, and values of headers that the server knows. */
export function mutatedRequest(input: Uint8Array, random: SeededRandom, words: readonly string[]): Uint8Array {
  const old = partsOf(input);
  const material = { inputs: [input], words: [...words, ...urlParts].map(toBytes), bytesMax: 1000 };
  const changed = (text: string): string =>
    latin1(mutated(Buffer.from(text, "latin1"), random, material)).replaceAll(/[^!-~\x80-\xff]/g, "");
  const at = random.below(old.headers.length + 1);
  const [name, value = ""] = (old.headers[at] ?? "Host").split(": ");
  const changes: readonly (() => Partial<RequestParts>)[] = [
    () => ({ method: pick(methods, random) }),
    () => ({ method: pick(methods, random), url: pick(words, random) }),
    () => ({ url: old.url + pick(words, random) }),
    () => ({ url: pick(words, random) + pick(urlParts, random).repeat(random.below(4)) + old.url }),
    () => ({ url: pick(words, random) + `/../..${old.url}`.replaceAll("/", pick(separators, random)) }),
    () => ({ url: `/${changed(old.url.slice(1))}` }),
    () => ({ headers: old.headers.toSpliced(at, 1) }),
    () => ({ headers: old.headers.toSpliced(at, random.below(2), `${name}: ${changed(value)}`) }),
    () => ({ body: Buffer.from(mutatedJson(latin1(old.body), random), "latin1") }),
    () => ({ body: mutatedMessage(old.body, random) }),
    () => ({ body: mutated(old.body, random, material) }),
  ];
  const { method, url, headers, body } = { ...old, ...pick(changes, random)() };
  const lines = [`${method} ${url} HTTP/1.1`, ...headers, `Content-Length: ${body.length}`, "", latin1(body)];
  return new Uint8Array(Buffer.from(lines.join("\r\n"), "latin1"));
}
