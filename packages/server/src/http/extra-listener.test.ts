import { ConnectionBudget } from "@quorate/platform";
import { type IncomingMessage, type RequestListener, request, type ServerResponse } from "node:http";
import { newScheduler, toMemberId } from "@quorate/base";
import type { Member } from "@quorate/member";
import { VirtualClock } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import type { MemberUrl } from "@quorate/config";
import { Router } from "../endpoints/router.ts";
import { HealthCounters } from "../metrics/health-counters.ts";
import { ExtraListener, metricsOnly } from "./extra-listener.ts";

const url = (scheme: MemberUrl["scheme"]): MemberUrl => ({ scheme, host: "127.0.0.1", port: 0, text: `${scheme}://x` });

function listener(handle: RequestListener): ExtraListener {
  const logger = { log: () => undefined };
  return new ExtraListener({
    scheduler: newScheduler(new VirtualClock()),
    logger,
    tls: undefined,
    endpoint: "metrics",
    handle,
    budget: new ConnectionBudget({ clock: new VirtualClock() }),
  });
}

describe("a listener for metrics", () => {
  test("a listener for metrics serves only the paths of metrics and health", async () => {
    const asked: string[] = [];
    const metrics = listener(
      metricsOnly((req: IncomingMessage, res: ServerResponse) => {
        asked.push(req.url ?? "");
        res.end("ok");
      }),
    );
    const port = await metrics.open(url("http"));
    const status = async (path: string): Promise<number> => (await fetch(`http://127.0.0.1:${port}${path}`)).status;
    const served = ["/metrics", "/health?serializable=true", "/livez", "/readyz/linearizable_read", "/readyz?verbose"];
    for (const path of served) expect([path, await status(path)]).toEqual([path, 200]);
    for (const path of ["/version", "/v2/members", "/v3/kv/range", "/metrics2", "/livez/a/b", "/"]) {
      expect([path, await status(path)]).toEqual([path, 404]);
    }
    expect(asked).toEqual(served);
    metrics.close();
  });

  test("the metrics port refuses a request that would remove a member, even if its path contains `..` or backslashes", async () => {
    const id = toMemberId(0xabn);
    const removed: bigint[] = [];
    const member = {
      clusterId: 0xcn,
      lead: id,
      stateMachine: { membership: { list: () => [{ id }], get: () => ({ id }), isRemoved: () => false } },
      changes: { remove: (which: bigint) => Promise.resolve(void removed.push(which)) },
    } as unknown as Member;
    const router = new Router({
      member,
      logger: { log: () => undefined },
      health: new HealthCounters(),
      enableV2: true,
      cors: [],
      hosts: [],
      versionJson: () => "{}",
      admitAdmin: () => Promise.resolve(),
      metricsText: () => "metrics",
    });
    const metrics = listener(metricsOnly(router.handleFromAnywhere));
    const port = await metrics.open(url("http"));
    /** Sends the path unchanged. `fetch` would normalize it. */
    const status = (method: string, path: string): Promise<number> =>
      new Promise((resolve, reject) => {
        const sent = request({ host: "127.0.0.1", port, method, path, agent: false }, (response) => {
          response.resume();
          resolve(response.statusCode ?? 0);
        });
        sent.on("error", reject).end();
      });
    for (const path of [
      "/livez/\\..\\..\\v2\\members\\ab",
      "/readyz/\\%2e%2E\\.%2e\\v2\\members\\ab",
      "/livez/../v2/members/ab",
      "//metrics/v2/members/ab",
      "http://metrics/v2/members/ab",
      "/metrics/../v2/members/ab?/metrics",
      "//",
      "http://[/metrics",
      "*",
    ]) {
      expect([path, await status("DELETE", path)]).toEqual([path, 404]);
    }
    expect(removed).toEqual([]);
    expect(await status("GET", "/metrics")).toBe(200);
    metrics.close();
  });

  test("a listener with an https URL never serves plain text", async () => {
    await expect(listener(() => undefined).open(url("https"))).rejects.toThrow(/no certificate/);
  });
});
