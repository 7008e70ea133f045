import { once } from "node:events";
import { createServer as createHttpServer, type IncomingMessage, type Server as HttpServer } from "node:http";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import * as fc from "fast-check";
import { afterEach, describe, expect, test } from "vitest";
import { ResponseSplitter } from "./response-splitter.ts";
import { Dialer } from "../dialing/dialer.ts";

/** Returns a splitter, and the bytes that `node:http` would get. */
function splitterOn(): { splitter: ResponseSplitter; read: (bytes: Uint8Array) => void; passed: () => string } {
  const passed: Buffer[] = [];
  const splitter = new ResponseSplitter();
  splitter.attach({ push: (bytes: Buffer) => passed.push(bytes) > 0 } as unknown as Socket);
  const read = (bytes: Uint8Array): void => {
    splitter.onread.buffer.set(bytes);
    expect(splitter.onread.callback(bytes.length, splitter.onread.buffer)).toBe(true);
    splitter.onread.buffer.fill(0x21, 0, bytes.length);
  };
  return { splitter, read, passed: () => Buffer.concat(passed).toString("latin1") };
}

const nextTick = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));

const head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
const early = "HTTP/1.1 103 Early Hints\r\nLink: </x>\r\n\r\n";
const latin1 = (text: string): Uint8Array => Buffer.from(text, "latin1");

describe("the splitter of a response", () => {
  test.each(["take", "pass"] as const)(
    "the head goes to node:http and the body to the chosen receiver (%s), even if they arrive in parts",
    async (way) => {
      const wire = `${early}${early}${head}5\r\nfirst\r\n\r\n\r\nHTTP/1.1 100`;
      const body = wire.slice(2 * early.length + head.length);
      await fc.assert(
        fc.asyncProperty(fc.array(fc.nat({ max: wire.length })), fc.nat({ max: 3 }), async (cuts, later) => {
          const { splitter, read, passed } = splitterOn();
          let taken = "";
          let piecesBehindHead = -1;
          let from = 0;
          for (const to of [...cuts].sort((a, b) => a - b).concat(wire.length)) {
            read(latin1(wire.slice(from, to)));
            from = to;
            if (passed().length < wire.length - body.length || ++piecesBehindHead !== later) continue;
            if (way === "take") splitter.readBody((bytes) => void (taken += Buffer.from(bytes).toString("latin1")));
            else {
              splitter.passBody();
              if (later === 0) await nextTick();
            }
          }
          await nextTick();
          if (piecesBehindHead < later) {
            expect(passed()).toBe(`${early}${early}${head}`);
            return;
          }
          expect(taken).toBe(way === "take" ? body : "");
          expect(passed()).toBe(way === "take" ? `${early}${early}${head}` : wire);
        }),
      );
    },
  );

  test("a head without an end goes to node:http, which refuses it", async () => {
    const { read, passed } = splitterOn();
    for (let i = 0; i < 20; i++) read(latin1("x".repeat(4000)));
    await nextTick();
    expect(passed().length).toBe(80_000);
  });
});

describe("a request with a response splitter", () => {
  const servers: (Server | HttpServer)[] = [];
  afterEach(async () => {
    for (const server of servers.splice(0)) {
      if ("closeAllConnections" in server) server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    }
  });

  async function listening(server: Server | HttpServer): Promise<string> {
    servers.push(server);
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async function answerOf(url: string, splitter: ResponseSplitter): Promise<IncomingMessage> {
    const request = new Dialer({ dialTimeoutMs: 5000 }).start(url, "GET", "/", {}, splitter);
    request.end();
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return response;
  }

  test("readBody returns the body with its chunked encoding", async () => {
    const url = await listening(
      createHttpServer((_request, response) => {
        // Node would join two writes of one turn into one chunk.
        response.write("first", () => response.end("x".repeat(200_000)));
      }),
    );
    const splitter = new ResponseSplitter();
    const response = await answerOf(url, splitter);
    expect(response.statusCode).toBe(200);
    let body = "";
    await new Promise<void>((resolve) => {
      splitter.readBody((bytes) => {
        body += Buffer.from(bytes).toString("latin1");
        if (body.endsWith("\r\n0\r\n\r\n")) resolve();
      });
    });
    response.destroy();
    expect(body).toBe(`5\r\nfirst\r\n${(200_000).toString(16)}\r\n${"x".repeat(200_000)}\r\n0\r\n\r\n`);
  });

  test("passBody returns the body through node:http", async () => {
    const url = await listening(
      createHttpServer((_request, response) => response.writeHead(412).end("cluster ID mismatch\n")),
    );
    const splitter = new ResponseSplitter();
    const response = await answerOf(url, splitter);
    splitter.passBody();
    let body = "";
    for await (const chunk of response) body += String(chunk);
    expect(response.statusCode).toBe(412);
    expect(body).toBe("cluster ID mismatch\n");
  });

  test("a request with a splitter fails if the response is not HTTP", async () => {
    const url = await listening(createServer((socket) => void socket.resume().end("hello?\r\n\r\n")));
    await expect(answerOf(url, new ResponseSplitter())).rejects.toThrow("Parse Error");
  });

  test("a request with a splitter fails if the connection closes without a response", async () => {
    const url = await listening(createServer((socket) => void socket.resume().end()));
    await expect(answerOf(url, new ResponseSplitter())).rejects.toThrow("socket hang up");
  });
});
