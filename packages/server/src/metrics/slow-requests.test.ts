import type { LogFields } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { slowRequestLog } from "./slow-requests.ts";

test("slow requests are logged with their duration, and a flood of them causes only some log lines", () => {
  const lines: [string, LogFields | undefined][] = [];
  const logger = { log: (_level: string, message: string, fields?: LogFields) => void lines.push([message, fields]) };
  const onSlow = slowRequestLog(logger, new VirtualClock(), 100);
  for (let i = 0; i < 5000; i++) onSlow("Txn", 150);
  const fields = { took: "150ms", "expected-duration": "100ms", request: "Txn" };
  expect(lines[0]).toEqual(["apply request took too long", fields]);
  expect(lines).toHaveLength(1000);
});
