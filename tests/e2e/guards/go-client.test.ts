/** etcd's Go client keeps its connection, its locks and its lists through pauses, at the cluster of `npm start`. */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ownBinary, pause, planDevCluster, realBinary, Scope, startFront } from "../../support/index.ts";
import { PlainClient } from "./plain-client.ts";

const scope = new Scope();
afterAll(() => scope.close());
const command = realBinary("busy-client");

describe.skipIf(command === undefined)("etcd's Go client", { timeout: 120_000 }, () => {
  /** The address and the process of each server that the client uses. */
  const servers = {};

  beforeAll(async () => {
    const dataDir = join(scope.dir("dev"), "data");
    const [address] = await planDevCluster(dataDir);
    const dev = scope.spawn({ name: "dev", command: ownBinary("quorate"), args: ["dev", `--data-dir=${dataDir}`] });
    scope.defer(async () => {
      await dev.stop();
    });
    await dev.waitForOutput(/is ready/, 60_000);
    await new PlainClient(scope, `http://${address}`).fill(60);
    const pid = Number(execFileSync("pgrep", ["-P", String(dev.pid), "-f", join(dataDir, "m1")], { encoding: "utf8" }));
    const proxy = await startFront(scope, { program: "grpc-proxy", endpoints: [address] });
    Object.assign(servers, { member: { address, pid }, proxy: { address: proxy.address, pid: proxy.process.pid } });
  }, 120_000);

  async function run(address: string, mode: string, meanwhile: () => Promise<void>) {
    const stop = join(scope.dir("stop"), "stop");
    const client = scope.spawn({ name: "busy-client", command, args: [address, mode, stop] });
    await client.waitForOutput(/started/);
    await meanwhile();
    writeFileSync(stop, "");
    return JSON.parse((await client.waitForOutput(/^\{.*\}$/m, 90_000))[0]);
  }

  test.each(["member", "proxy"])(
    "loses only late reads when its %s pauses, and when it cancels reads",
    async (kind) => {
      const { address, pid } = servers[kind];
      const report = await run(address, "reads", async () => {
        for (let round = 0; round < 3; round++) {
          await pause(1000);
          process.kill(pid, "SIGSTOP");
          await pause(600);
          process.kill(pid, "SIGCONT");
        }
        await pause(1000);
      });
      expect([report.Dials, report.Failures]).toEqual([1, {}]);
      expect(report.Late).toBeGreaterThan(100);
    },
  );

  test.each(["member", "proxy"])("loses nothing when it pauses for 8 s in a list of 60 MB from a %s", async (kind) => {
    const report = await run(servers[kind].address, "list", () => pause(0));
    expect([report.Dials, report.Failures, report.Listed]).toEqual([1, {}, 120]);
  });
});
