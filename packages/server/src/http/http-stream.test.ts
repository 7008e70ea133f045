import { once } from "node:events";
import { createServer, get } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { Http1BodyStream } from "./http-stream.ts";

test("a stream over HTTP/1.1 reports that a chunk has left its memory, even if the writer did not have to wait", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  get(`http://127.0.0.1:${server.address().port}`, (response) => response.resume()).on("error", () => undefined);
  const [request, response] = await once(server, "request");
  const stream = new Http1BodyStream(request, response, []);
  const drained = new Promise((onDrained) => stream.listen({ onDrained, onData() {}, onEnd() {}, onClose() {} }));
  stream.start(200, {});
  expect(stream.write("x".repeat(1000))).toBe(true);
  expect(stream.unreadBytes).toBeGreaterThan(1000);
  await drained;
  expect(stream.unreadBytes).toBe(0);
});
