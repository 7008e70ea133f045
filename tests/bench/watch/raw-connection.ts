/**
 * A minimal HTTP/2 client that opens Watch streams and counts events. It shares two cores with the measured server, so
 * it must need only some tens of nanoseconds for each event. Do not use it for other purposes.
 */
import { connect, type Socket, type TcpNetConnectOpts } from "node:net";
import { connect as connectTls, type SecureContextOptions } from "node:tls";
import { EventCounter } from "./event-counter.ts";

const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const headerBytes = 9;
const windowBytesMax = 2 ** 31 - 1;
const firstWindowBytes = 65_535;
/** The flow control window is enlarged after this number of bytes. */
const creditBytes = 2 ** 29;
const readBytes = 256 * 1024;

const frame = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, windowUpdate: 8 } as const;
const flagAck = 1;
const flagEndStream = 1;
const flagEndHeaders = 4;
const settingInitialWindow = 4;

function frameOf(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(headerBytes);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/**
 * Encodes a header field for HPACK: a literal without index and without Huffman code. It must be shorter than 127
 * bytes.
 */
function field(name: string, value: string): Buffer {
  const parts = [name, value].map((text) => Buffer.concat([Buffer.from([text.length]), Buffer.from(text)]));
  return Buffer.concat([Buffer.of(0), ...parts]);
}

/** One Watch stream. */
export interface RawStream {
  readonly counter: EventCounter;
  /**
   * Sends encoded requests in one frame of at most 16 KiB. The caller must respect the flow control window of 64 KiB.
   */
  send(messages: readonly Uint8Array[]): void;
}

export class RawConnection {
  readonly #socket: Socket;
  readonly #authority: string;
  readonly #counters = new Map<number, EventCounter>();
  /** The number of bytes since the last window update, for the connection and for each stream. */
  readonly #read = new Map<number, number>();
  #nextStream = 1;
  /** The error that ended the connection or a stream. Then the measurement fails. */
  failure: string | undefined;

  #head: Buffer = Buffer.alloc(headerBytes);
  #headLength = 0;
  #payloadLeft = 0;
  #control: Buffer[] = [];

  constructor(url: string, tls?: SecureContextOptions) {
    const { hostname, port, host } = new URL(url);
    this.#authority = host;
    const options: TcpNetConnectOpts = {
      host: hostname,
      port: Number(port),
      onread: {
        buffer: Buffer.allocUnsafe(readBytes),
        callback: (length, bytes) => {
          this.#feed(bytes as Buffer, length);
          return true;
        },
      },
    };
    this.#socket = tls === undefined ? connect(options) : connectTls({ ...options, ...tls, ALPNProtocols: ["h2"] });
    this.#socket.setNoDelay(true);
    this.#socket.on("error", (error) => this.#fail(error.message));
    this.#socket.on("close", () => this.#fail("the server closed the connection"));
    const window = Buffer.concat([Buffer.of(0, settingInitialWindow), uint32(windowBytesMax)]);
    this.#socket.write(preface);
    this.#socket.write(frameOf(frame.settings, 0, 0, window));
    this.#socket.write(frameOf(frame.windowUpdate, 0, 0, uint32(windowBytesMax - firstWindowBytes)));
  }

  openWatchStream(): RawStream {
    const id = this.#nextStream;
    this.#nextStream += 2;
    const counter = new EventCounter();
    this.#counters.set(id, counter);
    const fields = [
      field(":method", "POST"),
      field(":scheme", "http"),
      field(":path", "/etcdserverpb.Watch/Watch"),
      field(":authority", this.#authority),
      field("content-type", "application/grpc"),
      field("te", "trailers"),
    ];
    this.#socket.write(frameOf(frame.headers, flagEndHeaders, id, Buffer.concat(fields)));
    const send = (messages: readonly Uint8Array[]): void => {
      const payload = messages.flatMap((message) => [Buffer.of(0), uint32(message.length), message]);
      this.#socket.write(frameOf(frame.data, 0, id, Buffer.concat(payload)));
    };
    return { counter, send };
  }

  close(): void {
    this.failure ??= "closed";
    this.#socket.destroy();
  }

  #fail(reason: string): void {
    this.failure ??= reason;
  }

  #feed(bytes: Buffer, length: number): void {
    let at = 0;
    while (at < length) {
      if (this.#payloadLeft === 0) {
        const taken = bytes.copy(
          this.#head,
          this.#headLength,
          at,
          Math.min(length, at + headerBytes - this.#headLength),
        );
        at += taken;
        this.#headLength += taken;
        if (this.#headLength < headerBytes) return;
        this.#payloadLeft = this.#head.readUIntBE(0, 3);
        if (this.#payloadLeft > 0) continue;
      }
      const taken = Math.min(this.#payloadLeft, length - at);
      this.#takePayload(bytes, at, at + taken);
      at += taken;
      this.#payloadLeft -= taken;
      if (this.#payloadLeft === 0) this.#endFrame();
    }
  }

  #takePayload(bytes: Buffer, from: number, to: number): void {
    const type = this.#head[3] as number;
    if (type !== frame.data) {
      if (type === frame.ping || type === frame.goAway) this.#control.push(Buffer.from(bytes.subarray(from, to)));
      return;
    }
    const stream = this.#head.readUInt32BE(5);
    this.#counters.get(stream)?.feed(bytes, from, to);
    this.#credit(0, to - from);
    this.#credit(stream, to - from);
  }

  #credit(stream: number, bytes: number): void {
    const read = (this.#read.get(stream) ?? 0) + bytes;
    if (read >= creditBytes) this.#socket.write(frameOf(frame.windowUpdate, 0, stream, uint32(read)));
    this.#read.set(stream, read >= creditBytes ? 0 : read);
  }

  #endFrame(): void {
    const type = this.#head[3] as number;
    const flags = this.#head[4] as number;
    const payload = this.#control.length === 0 ? undefined : Buffer.concat(this.#control);
    this.#control = [];
    this.#headLength = 0;
    if (type === frame.settings && (flags & flagAck) === 0) {
      this.#socket.write(frameOf(frame.settings, flagAck, 0, new Uint8Array(0)));
    } else if (type === frame.ping && (flags & flagAck) === 0 && payload !== undefined) {
      this.#socket.write(frameOf(frame.ping, flagAck, 0, payload));
    } else if (type === frame.reset || (type === frame.headers && (flags & flagEndStream) !== 0)) {
      this.#fail("the server ended a Watch stream");
    } else if (type === frame.goAway) {
      this.#fail(`the server sends the client away: ${payload?.subarray(8).toString() ?? ""}`);
    }
  }
}
