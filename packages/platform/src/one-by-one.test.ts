import { newScheduler } from "@quorate/base";
import { createServer, type ServerResponse } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { VirtualClock } from "@quorate/base/testing";
import { expect, onTestFinished, test } from "vitest";
import { oneByOne } from "./one-by-one.ts";

const request = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";

/** Sends requests in one chunk to a server that answers when the test says so. */
async function send(count: number): Promise<{ started: ServerResponse[]; text: () => string; ended: Promise<void> }> {
  const started: ServerResponse[] = [];
  const server = createServer(
    oneByOne(newScheduler(new VirtualClock()), (_request, response) => void started.push(response)),
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  let text = "";
  socket.on("data", (chunk) => (text += chunk.toString()));
  socket.on("error", () => undefined);
  socket.write(request.repeat(count));
  onTestFinished(() => void socket.destroy());
  return { started, text: () => text, ended: new Promise((resolve) => socket.once("close", () => resolve())) };
}

test("requests that arrive together are handled one after the other, in order", async () => {
  const { started, text } = await send(3);
  for (let i = 0; i < 3; i++) {
    await expect.poll(() => started.length).toBe(i + 1);
    started[i]?.end(`answer ${i}`);
  }
  await expect.poll(text).toMatch(/answer 0[^]*answer 1[^]*answer 2/);
});

test("a connection is closed if very many requests wait for the response to an earlier one", async () => {
  const { started, ended } = await send(2000);
  await ended;
  expect(started).toHaveLength(1);
});
