import { once } from "node:events";
import { createServer } from "node:https";
import { Certificates } from "@quorate/platform/testing";
import { expect, onTestFinished, test } from "vitest";
import { openKubernetes } from "./api.ts";

test("a job trusts the intermediate CA in ca.crt, and no sibling of it", async () => {
  const files = new Certificates();
  onTestFinished(() => files.remove());
  files.createCa("ca");
  for (const name of ["middle", "sibling"]) files.certificate(name, { isCa: true });
  files.certificate("api", { ca: "middle" });
  const server = createServer({ cert: files.read("api.pem"), key: files.read("api.key") }, (_, response) =>
    response.end("{}"),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const variables = { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: server.address().port };
  const getWith = (authority: string) => {
    const readFile = (path: string) => Buffer.from(path.endsWith("ca.crt") ? files.read(authority) : "text");
    return openKubernetes({ variables, readFile }).get("pods", "a");
  };
  expect(await getWith("middle.pem")).toEqual({});
  await expect(getWith("sibling.pem")).rejects.toThrow("certificate");
});
