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
const keepAlive = { idleMs: 30_000, intervalMs: 15_000, count: 9 } as const;
/** An older Node always allows ten probes, so they follow each other faster, and take the same time. */
const pulseIntervalMs = (keepAlive.intervalMs * keepAlive.count) / 10;
/** Long enough for one probe. The second one would follow after 1 s. */
const pulseMs = 200;

/**
 * Turns on TCP keepalive, which closes a connection within three minutes after the other side has vanished.
 *
 * By default, Node sends ten probes in 10 s. If they fall into a short outage, the reset is lost too. A client that
 * only listens, as a watch does, would then wait forever.
 *
 * An older Node cannot set the interval. On Linux, keepalive is then turned on for one probe at a time: the kernel keeps
 * the idle time and the count of unanswered probes while it is off.
 */
export function probeWhenIdle(socket: Socket, platform: NodeJS.Platform = process.platform): void {
  const { idleMs, intervalMs, count } = keepAlive;
  const setKeepAlive: (isOn: boolean, ...times: number[]) => void = socket.setKeepAlive.bind(socket);
  const canSetInterval = setKeepAlive.length > 2;
  if (canSetInterval || platform !== "linux") {
    setKeepAlive(true, idleMs, intervalMs, count);
    return;
  }
  const pulses = setInterval(() => {
    setKeepAlive(true, idleMs);
    setTimeout(() => setKeepAlive(false), pulseMs).unref();
  }, pulseIntervalMs).unref();
  socket.once("close", () => clearInterval(pulses));
}
