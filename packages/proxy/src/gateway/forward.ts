import type { Socket } from "node:net";

/** Forwards one direction. `pipe` reads only as fast as `to` takes the bytes, and passes on the end. */
function forwardTo(from: Socket, to: Socket): void {
  from.pipe(to);
  // Without the reset, the receiver could not tell lost bytes from a regular end.
  from.on("error", () => to.resetAndDestroy());
}

/**
 * Forwards all bytes between two sockets until both directions have ended. One direction may end before the other. If
 * one connection fails, the other one is reset.
 *
 * @param a needs `allowHalfOpen`, and so does `b`.
 */
export function forwardBytes(a: Socket, b: Socket): void {
  forwardTo(a, b);
  forwardTo(b, a);
}
