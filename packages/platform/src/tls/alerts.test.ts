/** Checks the argument of docs/adr/0020-tls-alerts.md on the wire. */
import { once } from "node:events";
import { type AddressInfo, connect as connectPlain, createServer as createTcpServer, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { connect, createServer, type TLSSocket } from "node:tls";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Certificates } from "../testing/index.ts";
import { Alerts } from "./alerts.ts";
import { alerts } from "./handshake-errors.ts";

let certificates: Certificates;
beforeAll(() => {
  certificates = new Certificates();
  certificates.createCa("ca");
  certificates.certificate("own", { names: "DNS:localhost" });
});
afterAll(() => certificates.remove());

/** The header, the alert with its type, and the tag. */
const alertBytes = 5 + 3 + 16;
const ignore = (): void => undefined;

type Act = (socket: TLSSocket, sendAlert: () => void, raw: Socket) => void;
interface Seen {
  /** The bytes that the server has sent after its part of the handshake. */
  bytes: number;
  text: string;
  error?: string;
  session?: Buffer;
  isResumed?: boolean;
}

/** Returns a function that makes one connection, on which the server acts at the end of the handshake. */
async function serve(): Promise<(act: Act, session?: Buffer) => Promise<Seen>> {
  const [ca, cert, key] = ["ca.pem", "own.pem", "own.key"].map((file) => certificates.read(file));
  const server = createServer({ ca, cert, key, requestCert: true });
  let raw: Socket;
  const sender = new Alerts(server, () => raw);
  const listener = createTcpServer((socket) => {
    raw = socket;
    server.emit("connection", socket);
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void listener.close());
  return async (act, session) => {
    server.once("secureConnection", (socket) =>
      act(socket.on("error", ignore).resume(), () => sender.send(socket, alerts.badCertificate), raw),
    );
    const seen: Seen = { bytes: 0, text: "" };
    const wire = connectPlain((listener.address() as AddressInfo).port, "127.0.0.1").on("error", ignore);
    // The client cannot close the wire, so bytes after the alert are counted too.
    const socket = new Duplex({ read: ignore, write: (chunk: Buffer, _, done) => wire.write(chunk, () => done()) });
    wire.on("data", (chunk: Buffer) => socket.push(chunk)).on("close", () => socket.push(null));
    let handshakeBytes = 0;
    const client = connect({ socket, ca, cert, key, session }, () => {
      handshakeBytes = wire.bytesRead;
      seen.isResumed = client.isSessionReused();
    });
    client.on("session", (ticket) => (seen.session = ticket));
    client.on("data", (chunk: Buffer) => (seen.text += chunk.toString()));
    client.on("error", (error: Error) => (seen.error ??= error.message));
    await new Promise((resolve) => wire.once("close", () => setImmediate(resolve)));
    client.destroy();
    return { ...seen, bytes: wire.bytesRead - handshakeBytes };
  };
}

test.each([false, true])(
  "no record follows an alert, whatever its caller does next (resumed: %s)",
  async (isResumed) => {
    const dial = await serve();
    const first = isResumed ? await dial((socket) => setImmediate(() => socket.end("welcome"))) : undefined;
    const seen = await dial((socket, sendAlert) => {
      sendAlert();
      sendAlert();
      socket.end("more");
    }, first?.session);
    expect(seen).toEqual({ bytes: alertBytes, text: "", error: expect.stringContaining("bad certificate"), isResumed });
  },
);

test("an alert takes the place of records that Node holds back", async () => {
  const dial = await serve();
  const seen = await dial((socket, sendAlert) => {
    socket.write("first");
    sendAlert();
  });
  expect(seen).toMatchObject({ bytes: alertBytes, text: "", error: expect.stringContaining("bad certificate") });
});

test("an alert is left out if any byte was sent since the end of the handshake", async () => {
  const dial = await serve();
  const seen = await dial((_, sendAlert, raw) => {
    raw.write(Uint8Array.of(23));
    sendAlert();
  });
  expect(seen.bytes).toBe(1);
});

test("an alert is left out after the event that ends the handshake", async () => {
  const dial = await serve();
  const seen = await dial((socket, sendAlert) => socket.write("first", sendAlert));
  expect([seen.text, seen.error]).toEqual(["first", undefined]);
});
