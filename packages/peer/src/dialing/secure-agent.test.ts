import { once } from "node:events";
import { createServer } from "node:https";
import { distrustedEvent } from "@quorate/platform";
import { Certificates } from "@quorate/platform/testing";
import { expect, onTestFinished, test } from "vitest";
import { ResponseSplitter } from "../streams/response-splitter.ts";
import { Dialer } from "./dialer.ts";

test("the policy learns of each dialled connection, and a dismissed one takes no further request", async () => {
  const files = new Certificates();
  for (const name of ["ca", "next"]) files.createCa(name);
  files.certificate("good");
  const sockets = [];
  const policy = files.policy("good");
  const tls = { ...policy, follow: ({ socket }) => sockets.push(socket) };
  const server = createServer(policy.material().server, ({ url }, response) => {
    if (url === "/drop") {
      tls.material = () => files.policy("good", { ca: "next" }).material();
      sockets.at(-1).emit(distrustedEvent);
    }
    response.end("ok");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `https://127.0.0.1:${server.address().port}`;
  const dialer = new Dialer({ tls, dialTimeoutMs: 0, connectionsMax: 1 });
  onTestFinished(() => {
    dialer.close();
    server.close().closeAllConnections();
    files.remove();
  });
  const get = (path) =>
    dialer.exchange(url, "GET", path, { timeoutMs: 60_000, repeatable: false }).then(({ body }) => body, String);

  for (const kind of ["own", new ResponseSplitter()]) {
    const [response] = await once(dialer.start(url, "GET", "/", {}, kind).end(), "response");
    response.destroy();
  }
  expect([await get("/"), await get("/"), sockets.length]).toEqual(["ok", "ok", 3]);
  sockets[2].emit(distrustedEvent);
  expect([await get("/"), sockets.length]).toEqual(["ok", 4]);
  expect(await Promise.all([get("/drop"), get("/waits")])).toEqual(["ok", expect.stringContaining("certificate")]);
});
