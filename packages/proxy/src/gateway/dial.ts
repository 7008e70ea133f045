import type { Clock } from "@quorate/base";
import { hostLookups } from "@quorate/platform";
import { addressAttemptMs } from "@quorate/platform/tcp";
import { connect, type Socket, type TcpNetConnectOpts } from "node:net";
import { type Address, addressText } from "../addresses/address.ts";
import { networkText } from "../addresses/errors.ts";

const dialTimeoutMs = 2000;
/**
 * Time without traffic after which the system probes a member. Node's short probes are right here, because the client
 * learns of the loss, and reconnects to another member.
 */
const keepAliveMs = 15_000;

/** Starts to connect, like `connect` of Node. */
export type StartConnection = (options: TcpNetConnectOpts) => Socket;

/**
 * Connects to an address within two seconds.
 *
 * @throws an error with Go's text. The returned socket never throws one: it has a listener for errors.
 */
export function dial(address: Address, clock: Clock, start: StartConnection = connect): Promise<Socket> {
  const { host, port } = address;
  return new Promise((resolve, reject) => {
    const name = hostLookups.forSocket();
    const socket = start({
      host,
      port,
      lookup: name.lookup,
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: keepAliveMs,
      autoSelectFamilyAttemptTimeout: addressAttemptMs(),
    });
    const timer = clock.startTimer(dialTimeoutMs, () => socket.destroy(new Error(name.whyLate() ?? "i/o timeout")));
    socket.on("error", (error) => {
      timer.cancel();
      reject(new Error(`dial tcp ${addressText(address)}: ${networkText(error)}`, { cause: error }));
    });
    socket.once("connect", () => {
      timer.cancel();
      resolve(socket);
    });
  });
}
