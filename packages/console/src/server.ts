/** The HTTP server of the console. Other sites in the same browser, and other users of the machine, must not reach it. */
import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { script, style } from "../dist/console-page.js";
import { type ConsoleBackend, openBackend, type Target } from "./api.ts";
import { explainedFailure, statusOf } from "./failures.ts";
import { isPermissionDenied } from "./rights.ts";
import { Refusal } from "./rows.ts";

/** The largest value in base64, and some more. */
const bodyBytesMax = 4 * 1024 * 1024;

const backupDenial = "Only a user with the role root may read a snapshot. Start the console as such a user.";

const sha256 = (text: string): Buffer => createHash("sha256").update(text).digest();
const allowing = (text: string): string => `'sha256-${sha256(text).toString("base64")}'`;

const page = `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>Quorate console</title><link rel="icon" href="data:,"><style>${style}</style><body><script type="module">${script}</script></body></html>`;

const headers = {
  "cache-control": "no-store",
  "content-security-policy": `default-src 'none'; script-src ${allowing(script)}; style-src ${allowing(style)}; img-src data:; connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'`,
  // The address has the token.
  "referrer-policy": "same-origin",
  "x-content-type-options": "nosniff",
};

function send(response: ServerResponse, status: number, type: string, body: string): void {
  response.writeHead(status, { ...headers, "content-type": `${type}; charset=utf-8` }).end(body);
}

const refuse = (response: ServerResponse, status: number, text: string): void =>
  send(response, status, "text/plain", `${text}\n`);

async function readJson(request: IncomingMessage): Promise<object> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= bodyBytesMax) chunks.push(chunk);
  }
  if (bytes > bodyBytesMax) throw new Refusal("The request is too large.");
  try {
    return { ...(JSON.parse(Buffer.concat(chunks).toString()) as object) };
  } catch {
    throw new Refusal("The request is not JSON.");
  }
}

export class ConsoleServer {
  readonly #backend: ConsoleBackend;
  readonly #allowsChanges: boolean;
  readonly #token: string = randomBytes(24).toString("base64url");
  readonly #server: Server = createServer((request, response) => {
    this.#handle(request, response).catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else refuse(response, statusOf(error, request.url?.startsWith("/api/change?") === true), explainedFailure(error));
    });
  });

  constructor(target: Target, allowsChanges: boolean) {
    this.#backend = openBackend(target, allowsChanges);
    this.#allowsChanges = allowsChanges;
  }

  /** Returns the URL of the page, with its token. @throws the system's error. */
  async listen(port: number): Promise<string> {
    await once(this.#server.listen(port, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/?token=${this.#token}`;
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { host = "", origin } = request.headers;
    // Another name would be DNS rebinding. The port may differ, because of a tunnel.
    if (!/^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/.test(host))
      return refuse(response, 403, "The console answers only at 127.0.0.1 and localhost.");
    if (origin !== undefined && origin !== `http://${host}`)
      return refuse(response, 403, "The console answers only its own page.");
    const { pathname, searchParams } = new URL(`http://localhost${request.url}`);
    if (!timingSafeEqual(sha256(searchParams.get("token") ?? ""), sha256(this.#token))) {
      return refuse(
        response,
        401,
        "The token is wrong or missing. Open the address that the console has printed at its start.",
      );
    }
    if (request.method === "GET" && pathname === "/") return send(response, 200, "text/html", page);
    if (request.method === "GET" && pathname === "/backup")
      return await this.#sendBackup(response, searchParams.get("id") ?? "");
    const { api } = this.#backend;
    const name = pathname.replace("/api/", "") as keyof typeof api;
    if (request.method !== "POST" || !Object.hasOwn(api, name)) return refuse(response, 404, "Not found.");
    if (name === "change" && !this.#allowsChanges)
      return refuse(response, 403, "The console is read-only. Start it with --allow-changes, or run the command.");
    send(response, 200, "application/json", JSON.stringify(await api[name]((await readJson(request)) as never)));
  }

  async #sendBackup(response: ServerResponse, id: string): Promise<void> {
    const { downloads } = this.#backend;
    const closed = new AbortController();
    response.once("close", () => closed.abort());
    try {
      await this.#writeBackup(response, closed.signal);
      downloads.end(id, "");
    } catch (error) {
      // The user has cancelled a download whose connection is closed.
      downloads.end(
        id,
        closed.signal.aborted ? "" : isPermissionDenied(error) ? backupDenial : explainedFailure(error),
      );
      throw error;
    }
  }

  /** A damaged copy breaks the connection, so that the browser discards the file. */
  async #writeBackup(response: ServerResponse, signal: AbortSignal): Promise<void> {
    const name = `backup-${new Date().toISOString().replaceAll(/:|\.\d+/g, "")}.db`;
    for await (const { blob } of this.#backend.backup(signal)) {
      if (!response.headersSent)
        response.writeHead(200, {
          ...headers,
          "content-type": "application/octet-stream",
          "content-disposition": `attachment; filename="${name}"`,
        });
      if (!response.write(blob)) await once(response, "drain", { signal });
    }
    response.end();
  }

  async close(): Promise<void> {
    this.#server.close();
    this.#server.closeAllConnections();
    await this.#backend.close();
  }
}
