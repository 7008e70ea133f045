import type { Socket } from "node:net";

/**
 * Forwards all bytes between two sockets until both directions have ended. One direction may end before the other.
 * `pipe` reads only as fast as the receiver takes the bytes.
 *
 * If one connection fails, the other one is reset, so that its receiver can tell lost bytes from a regular end. But if
 * the server is unreachable, the gateway itself may be partitioned. TCP never retransmits a reset, so the
 * client then gets a FIN.
 *
 * @param client needs `allowHalfOpen`, and so does `server`.
 */
export function forwardBytes(client: Socket, server: Socket): void {
  client.pipe(server).pipe(client);
  client.on("error", () => server.resetAndDestroy());
  server.on("error", ({ code }: NodeJS.ErrnoException) => {
    if (code === "ECONNRESET" || code === "EPIPE") client.resetAndDestroy();
    else
      client
        .unpipe()
        .end()
        .once("data", () => client.destroy())
        .resume();
  });
}
