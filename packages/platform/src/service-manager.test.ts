import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { Scope } from "../../../tests/support/index.ts";
import { openNotifySocket } from "../../../tests/support/notify-socket.ts";
import { hasPerl, isLinux } from "../../../tests/support/system.ts";
import { trySendDatagram } from "./libc.ts";
import { notifyReady } from "./service-manager.ts";

afterEach(() => void vi.useRealTimers());

function notify(socket: string) {
  const log = vi.fn();
  return { log, sent: notifyReady({ NOTIFY_SOCKET: socket }, { log }) };
}

async function listen(address?: string) {
  const scope = new Scope();
  onTestFinished(() => scope.close());
  return await openNotifySocket(scope, address);
}

/** Returns a socket whose process is stopped, and whose queue is full. */
async function busySystemd() {
  const { path, systemd } = await listen();
  const resume = () => void process.kill(systemd.pid, "SIGCONT");
  process.kill(systemd.pid, "SIGSTOP");
  onTestFinished(resume);
  await expect.poll(() => Array.from({ length: 600 }, () => trySendDatagram(path, "x")).at(-1)).toBe("EAGAIN");
  return { path, systemd, resume };
}

describe.runIf(isLinux && hasPerl)("messages to systemd", () => {
  test("READY=1 reaches an abstract socket, and comes from this process", async () => {
    const { path, systemd } = await listen(`@quorate-test-${process.pid}`);
    await notify(path).sent;
    await systemd.waitForOutput(new RegExp(`received READY=1 from ${process.pid}\n`));
  });

  test("READY=1 waits while the queue of systemd is full, and does not block the event loop", async () => {
    const { path, systemd, resume } = await busySystemd();
    const { log, sent } = notify(path);
    await new Promise(setImmediate);
    expect(log).not.toHaveBeenCalled();
    resume();
    await sent;
    expect(log.mock.calls).toEqual([["info", "successfully notified init daemon"]]);
    await systemd.waitForOutput(/received READY=1/);
  });

  test("READY=1 is given up with an error if the queue of systemd stays full", async () => {
    const { path } = await busySystemd();
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    const { log, sent } = notify(path);
    await vi.advanceTimersByTimeAsync(90_000);
    await sent;
    expect(log.mock.calls[0][2].error).toBe(`cannot send to ${path}: its queue was full for 90 s`);
  });

  test.each([
    ["missing", "ENOENT"],
    [".", "ECONNREFUSED"],
    ["x".repeat(200), "EINVAL"],
  ])("the error for a socket that cannot be reached has the reason (%#)", async (name, code) => {
    const folder = mkdtempSync(join(tmpdir(), "quorate-notify-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const { log, sent } = notify(join(folder, name));
    await sent;
    expect(log.mock.calls[0][2].error).toBe(`cannot send to ${join(folder, name)}: ${code}`);
  });
});
