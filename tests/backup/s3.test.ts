/** Backups in a real S3 server on loopback. A proxy in front of it adds TLS, and the faults that S3 documents. */
import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { createServer as createPlainServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import { createServer } from "node:https";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { openTarget } from "@quorate/backup";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { namesIn } from "@quorate/backup/testing";
import { clientOf } from "../e2e/support/operations.ts";
import { freePorts, type Program, realBinary, runProgram, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { Operator, patient, put } from "./support.ts";

const rclone = realBinary("rclone");
const age = realBinary("age");
const servesS3 = rclone !== undefined && spawnSync(rclone, ["serve", "s3", "--help"]).stdout.includes("--auth-key");

describe.runIf(servesS3)("S3", () => {
  const scope = new Scope();
  /** Each one answers the next request that matches. */
  const faults: [RegExp, (response: ServerResponse) => void][] = [];
  const seen: IncomingMessage[] = [];
  let dir = "";
  let port = 0;
  let env: Record<string, string>;
  let server: Program;

  async function startServer(): Promise<void> {
    const args = ["serve", "s3", dir, `--addr=127.0.0.1:${port}`, "--auth-key=tester,test-secret", "--config="];
    server = scope.spawn({ name: "rclone", command: rclone ?? "", args });
    await waitFor("rclone", () => fetch(`http://127.0.0.1:${port}`), patient);
  }

  function forward(incoming: IncomingMessage, response: ServerResponse): void {
    const { method, url: path, headers } = incoming;
    seen.push(incoming);
    const at = faults.findIndex(([pattern]) => pattern.test(`${method} ${path}`));
    const [fault] = at < 0 ? [] : faults.splice(at, 1);
    if (fault !== undefined) return void incoming.resume().on("end", () => fault[1](response));
    const onward = request({ host: "127.0.0.1", port, method, path, headers, agent: false }, (answer) => {
      answer.on("error", () => response.destroy()).pipe(response.writeHead(answer.statusCode ?? 0, answer.headers));
    });
    incoming.pipe(onward.on("error", () => response.destroy()));
  }

  beforeAll(async () => {
    let front: number;
    dir = scope.dir("s3");
    [port, front] = await freePorts(2);
    mkdirSync(join(dir, "bucket/many"), { recursive: true });
    for (let at = 0; at < 1100; at++) writeFileSync(join(dir, `bucket/many/a&b ${at}`), "");
    await startServer();
    const certificates = new Certificates();
    scope.defer(() => certificates.remove());
    certificates.createCa("ca");
    certificates.certificate("s3");
    const proxy = createServer({ cert: certificates.read("s3.pem"), key: certificates.read("s3.key") }, forward);
    await once(proxy.listen(front, "127.0.0.1"), "listening");
    scope.defer(() => proxy.close().closeAllConnections());
    env = {
      AWS_ENDPOINT_URL_S3: `https://127.0.0.1:${front}`,
      AWS_CA_BUNDLE: certificates.path("ca.pem"),
      AWS_ACCESS_KEY_ID: "tester",
      AWS_SECRET_ACCESS_KEY: "test-secret",
      AWS_SESSION_TOKEN: "token/+=",
    };
  });
  afterAll(() => scope.close());

  const storeAt = async (name: string, more = {}) => (await openTarget(name, { ...env, ...more })).store;
  const failing =
    (status: number, code: string, headers = {}) =>
    (response: ServerResponse) =>
      response.writeHead(status, headers).end(`\n<Error><Code>${code}</Code></Error>`);

  test("a listing of S3 follows its pages, and signs the session token", async () => {
    seen.length = 0;
    const names = await namesIn(await storeAt("s3://bucket"), "many");
    expect(names.sort()).toEqual(Array.from({ length: 1100 }, (_, at) => `a&b ${at}`).sort());
    expect(seen.at(-1)?.url).toContain("continuation-token");
    expect(seen[0].headers).toMatchObject({
      "x-amz-security-token": "token/+=",
      authorization: expect.stringContaining("x-amz-security-token"),
    });
  });

  test("a large file in S3 survives throttling, lost connections, and an error after the status 200", async () => {
    const store = await storeAt("s3://bucket/ü +(x)");
    const content = randomBytes(2 ** 24 + 5);
    faults.push(
      [/partNumber=1/, failing(503, "SlowDown")],
      [/partNumber=2/, (response) => response.destroy()],
      [/partNumber=3/, failing(400, "RequestTimeout")],
      [/^POST.*uploadId/, failing(200, "InternalError")],
      [
        /^GET/,
        (response) =>
          response
            .writeHead(200, { "content-length": content.length })
            .write(content.subarray(0, 2 ** 23), () => response.destroy()),
      ],
    );
    await store.write("large", [content.subarray(0, 77), content.subarray(77)]);
    expect((await buffer(store.read("large"))).equals(content)).toBe(true);
    expect([faults, seen.at(-1)?.headers.range]).toEqual([[], expect.stringMatching(/^bytes=\d+-$/)]);
    const sizes = seen.filter(({ url }) => url?.includes("partNumber")).map(({ headers }) => headers["content-length"]);
    expect([...new Set(sizes)]).toEqual([`${2 ** 23}`, "5"]);
    expect(await namesIn(store, "")).toEqual(["large"]);

    faults.push([/partNumber=1/, failing(403, "QuotaExceeded")]);
    await expect(store.write("refused", [content])).rejects.toThrow("QuotaExceeded");
    expect(seen.at(-1)).toMatchObject({ method: "DELETE", url: expect.stringContaining("uploadId") });
    for (const name of ["large", "large"]) await store.remove(name);
    await expect(buffer(store.read("large"))).rejects.toMatchObject({ failure: "missing" });
  });

  test("a request to S3 outlasts many failures, waits as long as it is told, and needs an ETag", async () => {
    const store = await storeAt("s3://bucket/patient");
    const page = (response: ServerResponse) => response.writeHead(200, { "content-type": "text/html" }).end("Log in");
    faults.push([/^PUT/, (response) => response.end()], ...Array(5).fill([/^PUT/, failing(503, "SlowDown")]));
    await store.write("file", [Buffer.from("stored")]);
    faults.push([/^GET/, failing(503, "SlowDown", { "retry-after": "2" })], [/^GET/, page]);
    const startedMs = performance.now();
    expect([String(await buffer(store.read("file"))), faults]).toEqual(["stored", []]);
    expect(performance.now() - startedMs).toBeGreaterThan(1990);

    const hasty = (await openTarget("s3://bucket", env, { retryWindowMs: 0 })).store;
    faults.push(...Array(5).fill([/^PUT/, (response: ServerResponse) => response.end()]));
    await expect(hasty.write("file", [Buffer.from("lost")])).rejects.toThrow("has no ETag");
  });

  test("S3 is reached through HTTPS_PROXY with its password, unless NO_PROXY names it", async () => {
    const tunnels: string[] = [];
    const { host, port: front } = new URL(env["AWS_ENDPOINT_URL_S3"]);
    const proxy = createPlainServer().on("connect", ({ url, headers }, socket) => {
      tunnels.push(`${url} ${headers["proxy-authorization"]}`);
      const onward = connect(Number(front), "127.0.0.1", () => socket.write("HTTP/1.1 200 OK\r\n\r\n"));
      socket
        .on("error", () => onward.destroy())
        .pipe(onward)
        .on("error", () => socket.destroy())
        .pipe(socket);
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    scope.defer(() => void proxy.close());
    const variables = { HTTPS_PROXY: `http://ada:p%40ss@127.0.0.1:${proxy.address().port}` };
    await (await storeAt("s3://bucket/proxy", { ...variables, NO_PROXY: "127.0.0.0/8" })).write("file", [Buffer.of(1)]);
    expect(tunnels).toEqual([]);
    expect(await namesIn(await storeAt("s3://bucket/proxy", variables), "")).toEqual(["file"]);
    expect(tunnels).toEqual([`${host} Basic ${btoa("ada:p@ss")}`]);
  });

  test("a wrong secret, bucket or region of S3 is named", async () => {
    const list = async (name: string, more = {}) => namesIn(await storeAt(name, more), "");
    await expect(list("s3://bucket", { AWS_SECRET_ACCESS_KEY: "wrong" })).rejects.toThrow("SignatureDoesNotMatch");
    await expect(list("s3://other")).rejects.toThrow("NoSuchBucket");
    faults.push([/^GET/, failing(301, "PermanentRedirect", { "x-amz-bucket-region": "eu-west-1" })]);
    await expect(list("s3://bucket")).rejects.toMatchObject({ advice: "Set AWS_REGION=eu-west-1." });
  });

  test.skipIf(age === undefined)(
    "an encrypted backup in S3 outlives its server and its agent, and age reads it",
    async () => {
      const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
      const client = clientOf(scope, cluster.members);
      const key = join(scope.dir(), "backup.key");
      const [recipient = ""] = /age1\w+/.exec((await runProgram(`${age}-keygen`, ["-o", key])).stderr) ?? [];
      const operator = new Operator(scope, cluster.endpoints, "s3://bucket/prod/", env);
      const agent = operator.startAgent("--encrypt-to", recipient);
      await agent.waitForOutput(/following the cluster/, patient.timeoutMs);
      await server.kill();
      const revision = await put(client, "k", "a secret value");
      await agent.waitForOutput(/cannot write to the target/, patient.timeoutMs);
      await startServer();
      await operator.shipped(revision);
      await agent.stop();

      expect(await operator.ctl("backup run TARGET", 1)).toContain("Add --encrypt-to");
      const next = operator.startAgent("--encrypt-to", recipient);
      await operator.shipped(await put(client, "k", "wrong"));
      await next.stop();
      expect(await operator.ctl(`backup verify TARGET --identity ${key}`)).toContain("3 of 3 segments are intact");
      await operator.ctl(`undo --all-keys --to-revision ${revision} --from TARGET --identity ${key} --yes`);
      expect(await operator.ctl("get k")).toBe("k\na secret value\n");
      const read = await runProgram(
        "sh",
        ["-c", `for f in bucket/prod/*/events-*; do "$0" -d -i "$1" $f | gunzip; done`, age, key],
        { cwd: dir },
      );
      expect(read.stdout).toContain("a secret value");
    },
  );
});
