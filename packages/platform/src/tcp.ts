/** TCP settings for which Node's defaults fail on networks where etcd works. */
import {
  getDefaultAutoSelectFamilyAttemptTimeout,
  setDefaultAutoSelectFamilyAttemptTimeout,
  type Socket,
} from "node:net";

/** The system lowers this to its own limit. With Node's 511, it would drop packets when many clients reconnect. */
export const listenBacklog: number = 2 ** 31 - 1;

/**
 * Returns the time to connect to one of several addresses of a host. Node aborts an attempt when it starts the next
 * one, so its 250 ms never reach a distant machine. A longer time that the user has set stays in force.
 */
export const addressAttemptMs = (): number => Math.max(500, getDefaultAutoSelectFamilyAttemptTimeout());

/** Applies `addressAttemptMs` to all sockets of this thread. Do not call it in the thread of a user's program. */
export const extendAddressAttempts = (): void => setDefaultAutoSelectFamilyAttemptTimeout(addressAttemptMs());

/** etcd's TCP keepalive. Its last probe leaves after 150 s of silence. */
const keepAlive = { enable: true, initialDelay: 30_000, interval: 15_000, count: 9 } as const;

/**
 * Turns on TCP keepalive, which closes a connection within three minutes after the other side has vanished.
 *
 * By default, Node sends ten probes in 10 s. If they fall into a short outage, the reset is lost too. A client that
 * only listens, as a watch does, would then wait forever.
 */
export function probeWhenIdle(socket: Socket): void {
  socket.setKeepAlive(keepAlive);
}
