/** Many clients that use up resources: they are idle, do not read, do not complete their requests, or reset them. */
import { connect, type Socket } from "node:net";
import { encodeRangeRequest, newRangeRequest } from "@quorate/api";
import { clientPreface, frame, grpcMessage, HpackEncoder, settingsFrame, uint32 } from "@quorate/grpc/testing";
import { pause, type ServerMember } from "../support/index.ts";
import { TurnRecord } from "./turn-record.ts";
import { resetPeak, usageOf } from "./usage.ts";
import { withClient } from "./member-calls.ts";

const frameType = { data: 0, headers: 1, reset: 3 } as const;
const endStream = 1;
const endHeaders = 4;
/** The reason of a reset. */
const cancel = 8;

const greeting = Buffer.concat([clientPreface, settingsFrame()]);

/** Returns the headers of the first request of a connection, or of the next one with the same encoder. */
export function requestHead(stream: number, method: string, encoder: HpackEncoder = new HpackEncoder()): Buffer {
  const path = `/etcdserverpb.KV/${method}`;
  const pseudo = [":method", "POST", ":scheme", "http", ":path", path, ":authority", "member"];
  const block = encoder.encode([...pseudo, "content-type", "application/grpc", "te", "trailers"]);
  return frame(frameType.headers, endHeaders, stream, block);
}

const everything = encodeRangeRequest({ ...newRangeRequest(), key: Buffer.of(0), rangeEnd: Buffer.of(0) });
const rangeAll = Buffer.concat([requestHead(1, "Range"), frame(frameType.data, endStream, 1, grpcMessage(everything))]);

const partBytes = 16_000;
const largePut = grpcMessage(Buffer.alloc(1_500_000));
const partOfPut = (_: unknown, i: number): Buffer =>
  frame(frameType.data, 0, 1, largePut.subarray(i * partBytes, (i + 1) * partBytes));
const halfPut = Buffer.concat([requestHead(1, "Put"), ...Array.from({ length: 60 }, partOfPut)]);

const encoder = new HpackEncoder();
const resets = Buffer.concat(
  Array.from({ length: 50 }, (_, i) => [
    requestHead(2 * i + 1, "Range", encoder),
    frame(frameType.reset, 0, 2 * i + 1, uint32(cancel)),
  ]).flat(),
);

interface Crowd {
  readonly what: string;
  readonly connections: number;
  /** Sent on each connection after the greeting. */
  readonly sends: Buffer;
  readonly reads: boolean;
}

export const crowds: readonly Crowd[] = [
  { what: "idle connections", connections: 10_000, sends: Buffer.alloc(0), reads: true },
  { what: "clients that do not read all keys", connections: 500, sends: rangeAll, reads: false },
  { what: "clients that send 1 MB of a put", connections: 2_000, sends: halfPut, reads: true },
  { what: "clients that reset 50 requests", connections: 5_000, sends: resets, reads: true },
];

/** The result for one crowd. */
export interface CrowdResult {
  readonly what: string;
  readonly connections: number;
  /** Additional memory of the member at its peak. */
  readonly megabytes: number;
  readonly turnMs: number;
  /** The slowest put of another client meanwhile. */
  readonly slowestPutMs: number;
}

const connectionsAtOnce = 200;
const observedMs = 5_000;

async function open({ connections, sends, reads }: Crowd, port: number): Promise<Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < connections) {
    const some = Array.from({ length: Math.min(connectionsAtOnce, connections - sockets.length) }, async () => {
      const socket = connect(port, "127.0.0.1");
      socket.on("error", () => undefined);
      if (reads) socket.resume();
      sockets.push(socket);
      await new Promise((resolve) => socket.once("connect", resolve).once("close", resolve));
      socket.write(greeting);
      if (sends.length > 0) socket.write(sends);
    });
    await Promise.all(some);
  }
  return sockets;
}

/** Lets a crowd attack a member, and measures its memory and the puts of another client. */
export function runCrowd(crowd: Crowd, member: ServerMember): Promise<CrowdResult> {
  const { pid } = member.process;
  const turns = new TurnRecord([member]);
  return withClient(member.clientUrl, async (client) => {
    resetPeak([pid]);
    const before = usageOf([pid]).peakMegabytes;
    await turns.forget();
    const opening = open(crowd, Number(new URL(member.clientUrl).port));
    let slowestPutMs = 0;
    const untilMs = performance.now() + observedMs;
    for (let isOpen = false; !isOpen || performance.now() < untilMs; ) {
      const startedMs = performance.now();
      await client.put({ key: Buffer.from("other"), value: Buffer.from("v") });
      slowestPutMs = Math.max(slowestPutMs, performance.now() - startedMs);
      isOpen ||= await Promise.race([opening.then(() => true), pause(5).then(() => false)]);
    }
    const megabytes = usageOf([pid]).peakMegabytes - before;
    const turnMs = (await turns.longestMs()) ?? 0;
    for (const socket of await opening) socket.destroy();
    return { what: crowd.what, connections: crowd.connections, megabytes, turnMs, slowestPutMs };
  });
}
