import { once } from "node:events";
import { createServer, get } from "node:https";
import { createServer as createTcpServer } from "node:net";
import { Certificates } from "@quorate/platform/testing";
import { httpRequest } from "@smithy/credential-provider-imds";
import { expect, onTestFinished, test } from "vitest";
import { S3Access } from "./s3-access.ts";

test("a server of S3 may have a certificate for *.minio, and its connection is reused", async () => {
  const files = new Certificates();
  onTestFinished(() => files.remove());
  files.createCa("ca");
  files.certificate("s3", { names: "DNS:*.minio" });
  const server = createServer({ cert: files.read("s3.pem"), key: files.read("s3.key") }, (_, response) =>
    response.end(),
  );
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const bucketUrl = `https://127.0.0.1:${server.address().port}`;
  const { httpsAgent: agent } = await new S3Access({
    bucketUrl,
    caFile: files.path("ca.pem"),
    proxies: { https: "" },
  }).agents();
  const isReused = async (servername: string) => {
    const request = get(bucketUrl, { agent, servername }, (response) => response.resume());
    await once(request, "close");
    return request.reusedSocket;
  };
  expect([await isReused("s3.minio"), await isReused("s3.minio")]).toEqual([false, true]);
  await expect(isReused("a.s3.minio")).rejects.toThrow("a.s3.minio");
});

test("a request for the credentials of a role fails, and does not hang, if the answer breaks off", async () => {
  const server = createTcpServer((socket) => socket.resume().end("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{"));
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  await expect(httpRequest({ hostname: "127.0.0.1", port: server.address().port })).rejects.toThrow();
});
