import { Certificates } from "@quorate/platform/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { renewedTls } from "./renewed-tls.ts";

test("a tool keeps the CA that its certificate names, until the file has both the old and the renewed CA", () => {
  const files = new Certificates();
  onTestFinished(() => files.remove());
  files.createCa("ca");
  files.renewCa("renewed");
  files.certificate("client", { namesCaSerial: true });
  let ca = files.read("ca.pem");
  const onProblem = vi.fn();
  const tls = renewedTls(() => ({ ca, cert: files.read("client.pem") }), onProblem);
  ca = files.read("renewed.pem");
  expect(tls.renewed().ca).toBe(files.read("ca.pem"));
  ca += files.read("ca.pem");
  expect(tls.renewed().ca).toBe(ca);
  expect(onProblem.mock.calls).toEqual([[expect.stringContaining("keep both the old and the new CA")]]);
});
