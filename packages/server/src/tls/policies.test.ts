import { Certificates } from "@quorate/platform/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { readCommand } from "@quorate/config";
import { openTlsPolicies } from "./policies.ts";

test("a member starts with an error in its log if it has only the renewed certificate of its CA", async () => {
  const files = new Certificates();
  onTestFinished(() => files.remove());
  files.createCa("ca");
  files.renewCa("renewed");
  files.certificate("m", { namesCaSerial: true });
  const names = { cert: "m.pem", key: "m.key", "trusted-ca": "renewed.pem" };
  const args = Object.entries(names).map(([flag, file]) => `--peer-${flag}-file=${files.path(file)}`);
  const log = vi.fn();
  expect((await openTlsPolicies(readCommand(args, {}).config, { log })).peer).toBeDefined();
  expect(log).toHaveBeenCalledWith("error", expect.stringContaining("keep both the old and the new CA"));
});
