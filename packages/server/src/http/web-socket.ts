/** The gateway over a WebSocket: each message is one request or one response. Loaded with the first such connection. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { WebSocketServer } from "ws";
import { type Body, type HttpStream, joined } from "./http-stream.ts";

const unsentBytesMax = 64 * 1024;

/** Returns undefined if the handshake is malformed. The client then has its response. */
export function acceptWebSocket(req: IncomingMessage, res: ServerResponse, maxPayload: number): HttpStream | undefined {
  const { socket } = req;
  // Node has treated this as an ordinary request. With a listener for upgrades, it would also hand over those to h2c.
  socket.removeAllListeners("data");
  res.detachSocket(socket);
  let stream: HttpStream | undefined;
  new WebSocketServer({ noServer: true, clientTracking: false, maxPayload }).handleUpgrade(
    req,
    socket,
    Buffer.alloc(0),
    (ws) => {
      let onDrain = (): void => undefined;
      const write = (body: Body): boolean => {
        const text = joined(body);
        // Without the line feed that ends a message over HTTP.
        const end = (typeof text === "string" ? text.endsWith("\n") : text.at(-1) === 0x0a) ? -1 : undefined;
        ws.send(typeof text === "string" ? text.slice(0, end) : text.subarray(0, end), { binary: false }, () => {
          if (ws.bufferedAmount === 0) onDrain();
        });
        return ws.bufferedAmount < unsentBytesMax;
      };
      ws.on("error", () => undefined);
      stream = {
        get unreadBytes() {
          return ws.bufferedAmount;
        },
        listen: (listener) => {
          onDrain = () => listener.onDrained();
          ws.on("message", (data) => listener.onData(data as Buffer)).on("close", () => listener.onClose());
          socket.resume();
        },
        pause: () => ws.pause(),
        resume: () => ws.resume(),
        respond: (_status, _headers, body) => {
          write(body);
          ws.close(1000);
        },
        start: () => undefined,
        write,
        end: () => ws.close(1000),
        destroy: () => ws.terminate(),
      };
    },
  );
  return stream;
}
