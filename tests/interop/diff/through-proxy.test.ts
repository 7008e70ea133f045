/** Compares the answers of `quorate grpc-proxy` with those of real etcd. */
import { describe, expect, test, vi } from "vitest";

vi.stubEnv("DIFF_VIA", "grpc-proxy");

test("the tests of this file use the proxy", async () => expect((await import("./via.ts")).via).toBe("grpc-proxy"));

describe("calls through the proxy", async () => {
  await import("./calls.test.ts");
});
describe("random watches through the proxy", async () => {
  await import("./watch-random.test.ts");
});
