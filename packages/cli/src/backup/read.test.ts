import { join } from "node:path";
import { Client, ClientError, Status } from "@quorate/client";
import { afterEach, expect, test, vi } from "vitest";
import { runCtl } from "../ctl/main.ts";
import { FakeIo } from "../testing/fake-io.ts";

afterEach(() => vi.restoreAllMocks());

const target = join(import.meta.dirname, "../../../backup/src/testdata/format-1");

test.each([
  [[], {}, 0],
  [["--endpoints=a:1"], {}, 7],
  [[], { ETCDCTL_ENDPOINTS: "a:1" }, 7],
])("backup verify %j with %j and a silent cluster exits with %i", async (flags, variables, code) => {
  vi.spyOn(Client.prototype, "range").mockRejectedValue(new ClientError(Status.deadlineExceeded, "late", ""));
  vi.spyOn(Date, "now").mockReturnValue(Date.parse("2030-01-01"));
  const io = new FakeIo({ variables });
  expect(await runCtl(["backup", "verify", target, ...flags], io)).toBe(code);
  expect(io.output.toString()).toMatch(/segments are intact.*\nwarning +only the files were checked.*\n$/);
});
