import { Status } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { GrpcClient, GrpcServer } from "@quorate/grpc";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { toNodeTls } from "./grpc-transport.ts";

const files = new Certificates();
afterAll(() => files.remove());
for (const name of ["ca", "next", "third"]) files.createCa(name);
files.certificate("server");
const pems = (...names) => names.map((name) => files.read(`${name}.pem`)).join("");

test.each([
  ["loses the CA of the server", pems("next"), true],
  ["loses another CA", pems("ca"), false],
  ["gains a CA", pems("ca", "next", "third"), false],
  ["is being written", "", false],
])("a client's open stream, when its ca %s", async (_, changed, ends) => {
  const server = new GrpcServer();
  onTestFinished(() => server.close({ graceMs: 0 }));
  server.stream("/test.Echo/Stream", (call) => call.sendHeaders());
  const pair = { cert: pems("server"), key: files.read("server.key") };
  const { port } = (await server.listenTls({ host: "127.0.0.1", port: 0 }, pair)).address();
  let ca = pems("ca", "next");
  const clock = new VirtualClock({ scheduleTurn: setImmediate });
  const client = new GrpcClient({
    target: { host: "127.0.0.1", port },
    clock,
    tls: () => toNodeTls({ renewed: () => ({ ca }) }),
  });
  const call = client.stream("/test.Echo/Stream");
  const ended = new Promise((resolve) => call.onStatus(resolve));
  await new Promise((resolve) => call.onHeaders(resolve));
  await clock.advance(7000);
  ca = changed;
  await clock.advance(6000);
  expect(client.state).toBe(ends ? "idle" : "ready");
  if (!ends) call.cancel();
  expect(await ended).toMatchObject({ code: ends ? Status.unavailable : Status.canceled });
  await client.close();
});
