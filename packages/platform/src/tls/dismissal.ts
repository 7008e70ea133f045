import type { Socket } from "node:net";

/** A socket emits this when it must end because of a certificate, with the milliseconds until it is cut. */
export const distrustedEvent = "distrusted";
const graceMs = 1000;

/** Lets the owner of a connection finish its requests, and then cuts it. */
export function dismiss(socket: Socket): void {
  socket.emit(distrustedEvent, graceMs);
  setTimeout(() => socket.destroy(), graceMs).unref();
}
