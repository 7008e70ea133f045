import { once } from "node:events";
import { createServer } from "node:http";
import { describe, expect, onTestFinished, test } from "vitest";
import { noMark, pathOf, timelineName } from "../format/names.ts";
import { readRecord } from "../format/records.ts";
import { BackupTarget } from "../target.ts";
import { parseLocation } from "./location.ts";
import { S3Store } from "./s3.ts";
import { concatChunks, namesIn } from "./store.ts";

const errorOf = (code) => `<Error><Code>${code}</Code><Message>Please use virtual hosted style</Message></Error>`;
const listingOf = (names) =>
  `<ListBucketResult><Name>b</Name>${names
    .map((name) =>
      name.endsWith("/")
        ? `<CommonPrefixes><Prefix>${name}</Prefix></CommonPrefixes>`
        : `<Contents><Key>${name}</Key></Contents>`,
    )
    .join("")}</ListBucketResult>`;

/** Returns the store s3://b/p behind a proxy, which answers each request itself. So no host name is resolved. */
async function storeWith(answer, endpoint = "http://localhost:9") {
  const asked = [];
  const proxy = createServer((request, response) => {
    const url = new URL(request.url);
    asked.push(url.host + url.pathname);
    const [status, body] = answer(url);
    response.writeHead(status, { etag: '"1"' }).end(body);
  });
  proxy.on("connect", (_, socket) => socket.on("error", () => undefined).end(answer()));
  onTestFinished(() => proxy.close().closeAllConnections());
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${proxy.address().port}`;
  const location = parseLocation("s3://b/p", {
    AWS_ACCESS_KEY_ID: "id",
    AWS_SECRET_ACCESS_KEY: "secret",
    AWS_ENDPOINT_URL: endpoint,
    HTTP_PROXY: address,
    HTTPS_PROXY: address,
  });
  // The signal skips the pauses between attempts.
  return { store: new S3Store(location, { signal: AbortSignal.abort() }), asked };
}

describe("a proxy that opens no tunnel", () => {
  const responseOf = (status, body = "") =>
    `HTTP/1.1 ${status} X\r\nETag: "1"\r\nContent-Length: ${body.length}\r\n\r\n${body}`;

  test.each([
    ["201", responseOf(201)],
    ["100 and then 200", `HTTP/1.1 100 Continue\r\n\r\n${responseOf(200)}`],
  ])("a proxy cannot confirm an upload to an https bucket with the status %s", async (_, response) => {
    const { store } = await storeWith(() => response, "https://localhost:9");
    await expect(store.write("f", [Buffer.from("x")])).rejects.toThrow("through the proxy");
  });

  test("a proxy cannot declare a file of an https bucket missing", async () => {
    const { store } = await storeWith(() => responseOf(404, errorOf("NoSuchKey")), "https://localhost:9");
    await expect(readRecord(store, "agent.json")).rejects.toThrow(/404.*through the proxy.*not one of S3/);
  });
});

describe("the bucket in the host", () => {
  const refusing = (code) => (url) =>
    url.hostname === "b.localhost" ? [200, listingOf(["p/f"])] : [403, errorOf(code)];

  test.each([
    "SecondLevelDomainForbidden",
    "PathStyleDomainForbidden",
    "VirtualHostDomainRequired",
    "InvalidPathAccess",
  ])("after the refusal %s, running and later requests name the bucket in the host", async (code) => {
    const { store, asked } = await storeWith(refusing(code));
    expect(await Promise.all([namesIn(store, ""), namesIn(store, "")])).toEqual([["f"], ["f"]]);
    asked.length = 0;
    await store.write("f", [Buffer.from("x")]);
    expect(asked).toEqual(["b.localhost:9/p/f"]);
  });

  test.each([
    ["has another code", refusing("AccessDenied"), "http://localhost:9", ["localhost:9/b"]],
    ["comes from an IP address", refusing("PathStyleDomainForbidden"), "http://127.0.0.1:9", ["127.0.0.1:9/b"]],
    [
      "comes again",
      () => [403, errorOf("PathStyleDomainForbidden")],
      "http://localhost:9",
      ["localhost:9/b", "b.localhost:9/"],
    ],
  ])("a refusal of the bucket in the path is final if it %s", async (_, answer, endpoint, expected) => {
    const { store, asked } = await storeWith(answer, endpoint);
    await expect(namesIn(store, "")).rejects.toMatchObject({ failure: "refused" });
    expect(asked).toEqual(expected);
  });
});

describe("listings", () => {
  /** Lists the direct children of a prefix, and denies each download. */
  const listing = (names) => (url) => {
    const prefix = url.searchParams.get("prefix");
    if (prefix === null) return [403, errorOf("AccessDenied")];
    const isChild = (name) => name.startsWith(prefix) && !/\/./.test(name.slice(prefix.length));
    return [200, listingOf(names.filter((name) => isChild(name) && !(name === prefix && name.endsWith("/"))))];
  };

  test.each([
    ["agent.json", [], "missing"],
    ["agent.json", ["p/agent.json.old"], "missing"],
    ["agent.json", ["p/agent.json"], "refused"],
    ["timeline/segment", ["p/timeline/other"], "missing"],
    ["timeline/segment", ["p/timeline/segment"], "refused"],
  ])("a denied download of %s from a bucket that lists %j counts as %s", async (path, names, failure) => {
    const { store } = await storeWith(listing(names));
    await expect(concatChunks(store.read(path))).rejects.toMatchObject({ failure });
  });

  test("a denied download does not count as missing if the listing is denied too", async () => {
    const { store } = await storeWith(() => [403, errorOf("AccessDenied")]);
    await expect(readRecord(store, "agent.json")).rejects.toMatchObject({ failure: "refused" });
  });

  const timeline = timelineName(1, "a");

  test("a target is new if its server still lists the emptied folder of a timeline", async () => {
    const { store } = await storeWith(listing([`p/${timeline}/`]));
    expect(await new BackupTarget(store).timelines()).toEqual([]);
  });

  test("a target with segments but without its format file is refused", async () => {
    const facts = { kind: "events", first: 1, firstMs: 1, last: 1, lastMs: 1, mark: noMark };
    const segment = pathOf({ ...facts, timeline, isEncrypted: false }, new Uint8Array(32));
    const { store } = await storeWith(listing([`p/${timeline}/`, `p/${segment}`]));
    await expect(new BackupTarget(store).timelines()).rejects.toThrow("quorate-backup.json in s3://b/p is missing");
  });
});
