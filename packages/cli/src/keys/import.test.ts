import { encodeRangeResponse, encodeStatusResponse, MaintenanceMethods, newResponseHeader } from "@quorate/api";
import { fakeConnect } from "@quorate/client/testing";
import { expect, test } from "vitest";
import { runCtl } from "../ctl/main.ts";
import { FakeIo } from "../testing/fake-io.ts";

test.each([
  [[], 0, /^$/],
  [["memberID:1 alarm:NOSPACE "], 1, /would fail, because the alarm NOSPACE is active/],
])("a dry run of an import into a cluster with the errors %j exits with %i", async (errors, code, text) => {
  const header = { ...newResponseHeader(), revision: 1 };
  const unary = ({ path }) => ({
    ok: true,
    message:
      path === MaintenanceMethods.status ? encodeStatusResponse({ header, errors }) : encodeRangeResponse({ header }),
  });
  const io = new FakeIo({ connect: fakeConnect({ unary }), stdin: '{"a": "1"}' });
  expect(await runCtl(["import", "app/", "-", "--dry-run"], io)).toBe(code);
  expect(io.errors).toMatch(text);
});
