/** Reads sockets without Node's streams, which take a tenth of the CPU of a client that receives small messages. */
import type { OnReadOpts, Socket } from "node:net";

/** All sockets share it, because each read is copied at once. */
const buffer: Buffer = Buffer.allocUnsafeSlow(64 * 1024);

/** Opens a socket with the option `onread`. It emits "data" as usual, but loses data while it has no listener. */
export function withDirectRead(open: (onread: OnReadOpts) => Socket): Socket {
  const callback = (length: number): boolean => {
    const chunk = Buffer.allocUnsafeSlow(length);
    buffer.copy(chunk, 0, 0, length);
    socket.emit("data", chunk);
    return true;
  };
  const socket = open({ buffer, callback });
  return socket;
}
