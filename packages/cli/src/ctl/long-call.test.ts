import { MaintenanceMethods, Status } from "@quorate/api";
import { failed, fakeConnect } from "@quorate/client/testing";
import { afterEach, describe, expect, test, vi } from "vitest";
import { FakeIo } from "../testing/fake-io.ts";
import { runCtl } from "./main.ts";

afterEach(() => void vi.useRealTimers());

describe.each(["defrag", "endpoint hashkv", "compaction --physical 5"])("%s", (line) => {
  test.each([
    ["a working member", 600_000, true, []],
    ["a silent member", 5000, false, []],
    ["a working member with --command-timeout", 5000, true, ["--command-timeout=5s"]],
  ])(`${line} waits for %s for %i ms`, async (_, waitMs, answers, flags) => {
    vi.useFakeTimers();
    const unary = (path, _message, { timeoutMs }, done) => {
      if (answers && path === MaintenanceMethods.status)
        setTimeout(() => done({ ok: true, message: new Uint8Array() }), 1);
      else setTimeout(() => done(failed(Status.deadlineExceeded, "context deadline exceeded")), timeoutMs);
    };
    const connect = (...args) => Object.assign(fakeConnect({})(...args), { unary });
    const onEnd = vi.fn();
    const done = runCtl([...line.split(" "), ...flags], new FakeIo({ connect })).then(onEnd);
    await vi.advanceTimersByTimeAsync(waitMs - 100);
    expect(onEnd).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(200);
    expect(onEnd).toHaveBeenCalledWith(1);
    await done;
  });
});
