import { connect, type Socket } from "node:net";
import { onTestFinished, expect, test, vi } from "vitest";
import { ConnectionBudget, peerConnectionsMax } from "./connection-budget.ts";
import { Port } from "./port.ts";

test("connections are refused before they use up the file descriptors, and accepted again when others have closed", async () => {
  const refused: number[] = [];
  const budget = new ConnectionBudget((max) => refused.push(max), 152);
  const accepted: Socket[] = [];
  const port = new Port({ budget, plain: (socket) => accepted.push(socket.on("error", () => undefined)) });
  const number = await port.open({ port: 0, host: "127.0.0.1" });
  const open = async (): Promise<Socket> => {
    const socket = connect(number, "127.0.0.1").on("error", () => undefined);
    await new Promise((resolve) => socket.once("connect", resolve));
    return socket;
  };
  onTestFinished(() => {
    for (const socket of accepted) socket.destroy();
    port.close();
  });
  const first = await open();
  await open();
  const third = await open();
  await vi.waitFor(() => expect(third.destroyed || third.readableEnded || refused.length > 0).toBe(true), 20_000);
  expect([accepted.length, refused]).toEqual([2, [2]]);
  first.destroy();
  accepted[0]?.destroy();
  await vi.waitFor(async () => {
    await open();
    expect(accepted.length).toBe(3);
  }, 20_000);
});

test("a process that may open only a few files is told how to raise the limit", () => {
  expect(() => new ConnectionBudget(() => undefined, 150)).toThrow("set a higher limit, for example with `ulimit -n");
  expect(() => new ConnectionBudget(() => undefined, undefined)).not.toThrow();
});

test("connections to the peer port leave file descriptors for clients and for the WAL", () => {
  expect([160, 1024, 65_536, 1_000_000].map((files) => peerConnectionsMax(files))).toEqual([100, 100, 4096, 4096]);
});
