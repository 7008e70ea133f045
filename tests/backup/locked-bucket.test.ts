/** A bucket that forbids deletion keeps a segment for each second. A mock lists their names, and takes new files. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { afterAll, expect, test } from "vitest";
import { timelineName, noMark, pathOf } from "@quorate/backup/testing";
import { clientOf } from "../e2e/support/operations.ts";
import { scaled, Scope, ServerCluster } from "../support/index.ts";
import { Operator } from "./support.ts";

const scope = new Scope();
afterAll(() => scope.close());

const seconds = scaled(1, 7) * 86_400;
const pageSeconds = 900;

/** The small segments of some minutes, and the merged ones. */
function pageOf(timeline: string, from: number): string[] {
  const shared = { timeline, kind: "events", mark: noMark, isEncrypted: false } as const;
  const path = (first: number, last: number) =>
    pathOf({ ...shared, first, last, firstMs: 1.7e12 + first, lastMs: 1.7e12 + last }, new Uint8Array());
  return Array.from({ length: pageSeconds }, (_, at) => from + at + 2).flatMap((first) =>
    first % 300 === 2 ? [path(first, first), path(first, first + 299)] : [path(first, first)],
  );
}

test.runIf(process.platform === "linux")(
  `an agent fits into 256 MB with the segments of ${seconds} seconds`,
  { timeout: 900_000 },
  async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
    const timeline = timelineName(1, (await clientOf(scope, cluster.members).status()).header.clusterId.toString(16));
    const files = new Map([["quorate-backup.json", Buffer.from('{"format":1}')]]);
    const listing = (query: URLSearchParams): string => {
      const prefix = query.get("prefix");
      const from = Number(query.get("continuation-token"));
      const own = [timeline, ...files.keys()].filter((key) => key.startsWith(prefix));
      const isLong = prefix === `${timeline}/`;
      const keys = isLong
        ? pageOf(timeline, from)
        : [...new Set(own.map((key) => (prefix === "" ? key.split("/")[0] : key)))];
      const rest = `<LastModified>2026-01-01T00:00:00.000Z</LastModified><ETag>"${noMark}${noMark}"</ETag><Size>200</Size><StorageClass>STANDARD</StorageClass>`;
      const next = `<IsTruncated>${isLong && from + pageSeconds < seconds}</IsTruncated><NextContinuationToken>${from + pageSeconds}</NextContinuationToken>`;
      return `<ListBucketResult><Name>b</Name>${next}${keys.map((key) => `<Contents><Key>${key}</Key>${rest}</Contents>`).join("")}</ListBucketResult>`;
    };
    const server = createServer((request, response) => {
      const { pathname, searchParams } = new URL(request.url, "http://s3");
      const key = pathname.slice("/b/".length);
      if (request.method === "PUT")
        buffer(request).then(
          (body) => files.set(key, body) && response.setHeader("etag", '"1"').end(),
          () => response.destroy(),
        );
      else if (request.method === "DELETE") response.writeHead(403).end();
      else if (key === "") response.end(listing(searchParams));
      else if (files.has(key)) response.end(files.get(key));
      else response.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>");
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    scope.defer(() => server.close().closeAllConnections());
    const agent = new Operator(scope, cluster.endpoints, "s3://b", {
      AWS_ENDPOINT_URL: `http://127.0.0.1:${server.address().port}`,
      AWS_ACCESS_KEY_ID: "id",
      AWS_SECRET_ACCESS_KEY: "secret",
    }).startAgent();
    await agent.waitForOutput(new RegExp(`revisions 2 to ${seconds + 1}`), 800_000);
    const peakKb = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${agent.pid}/status`, "utf8"))[1]);
    process.stdout.write(`peak memory of the agent: ${Math.round(peakKb * 1.024e-3)} MB\n`);
    expect(peakKb * 1024).toBeLessThan(256e6);
  },
);
