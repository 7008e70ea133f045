import { Certificates } from "@quorate/platform/testing";
import { afterAll, expect, test } from "vitest";
import { userOfOptions } from "./user-of-options.ts";

const files = new Certificates();
afterAll(() => files.remove());
files.createCa("ca", 400);
files.certificate("own", { days: 300, subject: "/CN=named" });
const tls = { cert: files.read("own.pem") };
const jwt = `head.${Buffer.from('{"username":"äpp"}').toString("base64url")}.signature`;

test.each([
  ["nothing", {}, undefined],
  ["a certificate", { tls }, "named"],
  ["a login and a certificate", { tls, user: { name: "app", password: "p" } }, "app"],
  ["a JWT and a certificate", { tls, metadata: [["token", jwt]] }, "äpp"],
  ["a simple token and a certificate", { tls, metadata: [["token", "abc.12"]] }, undefined],
])("a client with %s has the user that the cluster sees", (_, options, user) => {
  expect(userOfOptions({ endpoints: [], ...options })).toBe(user);
});
