import { connect, type Server, type Socket } from "node:net";
import { onTestFinished, expect, test, vi } from "vitest";
import { Port } from "./port.ts";

test("a port stays open if the system cannot accept a connection, for example for lack of memory", async () => {
  const accepted: Socket[] = [];
  const port = new Port({ plain: (socket) => accepted.push(socket.on("error", () => undefined)) });
  const number = await port.open({ port: 0, host: "127.0.0.1" });
  const open = (): Socket => connect(number, "127.0.0.1").on("error", () => undefined);
  const clients = [open()];
  onTestFinished(() => {
    for (const socket of [...clients, ...accepted]) socket.destroy();
    port.close();
  });
  await vi.waitFor(() => expect(accepted).toHaveLength(1), 20_000);
  // Node reports such errors to the server of the port.
  const { server } = accepted[0] as unknown as { readonly server: Server };
  server.emit("error", new Error("accept ENOBUFS"));
  clients.push(open());
  await vi.waitFor(() => expect(accepted).toHaveLength(2), 20_000);
});
