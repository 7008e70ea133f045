import type { Socket } from "node:net";
import type { CallPeer } from "@quorate/base";

/** A socket emits this with a reason for the log, before a guard closes it. */
export const disconnectEvent = "quorate:disconnect";

export const peerOfSocket = ({ remoteAddress, remotePort }: Socket): CallPeer => ({
  address: remoteAddress ?? "",
  port: remotePort,
});

/** Closes the connection of a client that has exceeded a limit. */
export function disconnect(socket: Socket, reason: string): void {
  socket.emit(disconnectEvent, reason);
  socket.destroy();
}
