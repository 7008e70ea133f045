/** Starts real etcd and Quorate, with one member each and the same flags, and sends them the same requests. */
import http from "node:http";
import { type ClientCall, GrpcClient, GrpcStatusError, Metadata } from "@quorate/grpc";
import { ClusterMethods, decodeMemberListResponse } from "@quorate/api";
import { Scope, ServerCluster, type ServerMember, type ServerProgram } from "../../support/index.ts";
import { type Answer, decodeAnswer, masked, revisionOf } from "./answers.ts";
import { startVia, via } from "./via.ts";
import { encode, type Names, number, requestSchemas, type Tree } from "./schema.ts";

/** A request. Its numbers can have names, such as `now` and `self`. */
export interface Request {
  /** Service and method, such as `etcdserverpb.KV/Range`. */
  readonly method: string;
  readonly body: Tree;
  readonly metadata?: Readonly<Record<string, string>>;
  /** 15 s by default. */
  readonly timeoutMs?: number;
}

/** The response of an HTTP server. */
export interface HttpAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

export interface HttpAsk {
  readonly path: string;
  readonly method?: string;
  readonly body?: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** Whether to use the peer port instead of the client port. */
  readonly peer?: boolean;
}

const callTimeoutMs = 15_000;

/** One of the two servers. */
export class Side {
  readonly member: ServerMember;
  readonly #client: GrpcClient;
  /** Texts that identify this cluster, and their replacements. */
  readonly mask: Map<string, string> = new Map();
  readonly #ids: Record<string, bigint> = {};

  /** @param clientUrl the address for requests, if it is not the one of the member. */
  constructor(scope: Scope, member: ServerMember, clientUrl: string = member.clientUrl) {
    this.member = member;
    const { hostname, port } = new URL(clientUrl);
    this.#client = new GrpcClient({
      target: { host: hostname, port: Number(port) },
      receiveMessageBytesMax: 64 * 1024 * 1024,
    });
    scope.defer(() => this.#client.close());
  }

  get ids(): Names {
    return this.#ids;
  }

  /** Names the ID of a member or cluster, for requests and responses. */
  name(name: string, id: bigint): void {
    this.#ids[name] = id;
    this.mask.set(String(id), name);
    this.mask.set(id.toString(16), name);
  }

  /** Finds the IDs and URLs that differ between the servers, and names them. */
  async learnIds(): Promise<void> {
    await this.member.ready();
    const { message } = await this.#client.call(`/${ClusterMethods.memberList.slice(1)}`, new Uint8Array(0));
    const { header } = decodeMemberListResponse(message);
    this.name("cluster", header?.clusterId ?? 0n);
    this.name("self", header?.memberId ?? 0n);
    this.mask.set(this.member.clientUrl, "http://client");
    this.mask.set(this.member.peerUrl, "http://peer");
  }

  async call({ method, body, metadata = {}, timeoutMs = callTimeoutMs }: Request, names: Names): Promise<Answer> {
    const schema = requestSchemas[method] ?? {};
    const bytes = encode(schema, body, { ...names, ...this.#ids });
    try {
      const reply = await this.#client.call(`/${method}`, bytes, {
        metadata: metadataOf(metadata),
        timeoutMs,
      });
      return { code: 0, message: "", body: decodeAnswer(method, reply.message, this.mask) };
    } catch (error) {
      if (!(error instanceof GrpcStatusError)) throw error;
      return { code: error.code, message: masked(error.details, this.mask) };
    }
  }

  /** Opens a stream without a deadline. */
  open(method: string, metadata: Readonly<Record<string, string>> = {}): ClientCall {
    return this.#client.stream(`/${method}`, { metadata: metadataOf(metadata) });
  }

  /** Opens a stream, sends one message, and returns the first `count` responses. */
  stream({ method, body }: Request, count: number): Promise<unknown[]> {
    const { mask } = this;
    return new Promise((resolve) => {
      const answers: unknown[] = [];
      const call = this.#client.stream(`/${method}`, { timeoutMs: callTimeoutMs });
      call.onMessage((message) => {
        answers.push(decodeAnswer(method, message, mask));
        if (answers.length === count) call.cancel();
      });
      call.onStatus(({ code, message }) => {
        resolve(answers.length >= count ? answers : [...answers, { code, message: masked(message, mask) }]);
      });
      call.write(encode(requestSchemas[method] ?? {}, body, this.#ids));
      call.end();
    });
  }

  /** Makes an HTTP/1.1 request on its own connection. A stream that stays open is closed after its headers. */
  http({ path, method = "GET", body, headers = {}, peer = false }: HttpAsk): Promise<HttpAnswer> {
    const base = peer ? this.member.peerUrl : this.member.clientUrl;
    const { hostname, port } = new URL(base);
    const named = this.#nameIn.bind(this);
    return new Promise((resolve, reject) => {
      const request = http.request(
        {
          host: hostname,
          port,
          path: named(path),
          method,
          agent: false,
          headers: Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, named(value)])),
          timeout: callTimeoutMs,
        },
        (response) => {
          const chunks: Buffer[] = [];
          response.on("data", (chunk: Buffer) => chunks.push(chunk));
          const done = (): void =>
            resolve({
              status: response.statusCode ?? 0,
              headers: Object.fromEntries(
                Object.entries(response.headers).map(([name, value]) => [name, masked(String(value), this.mask)]),
              ),
              body: masked(Buffer.concat(chunks).toString("latin1"), this.mask),
            });
          response.on("end", done);
          response.on("error", done);
        },
      );
      request.on("timeout", () => request.destroy(new Error("no answer in time")));
      request.on("error", (error: NodeJS.ErrnoException) => {
        if (error.code === "ECONNRESET") resolve({ status: 0, headers: {}, body: "connection closed" });
        else reject(error);
      });
      request.end(typeof body === "string" ? named(body) : body);
    });
  }

  /** Replaces `{self}` with the hexadecimal ID, `{self:d}` with the decimal ID, and `{peer}` with the peer URL. */
  #nameIn(text: string): string {
    return text
      .replaceAll("{peer}", this.member.peerUrl)
      .replaceAll(/\{([a-z]+)(:d)?\}/g, (all: string, name: string, decimal: string | undefined) => {
        const id = this.#ids[name];
        return id === undefined ? all : id.toString(decimal === undefined ? 16 : 10);
      });
  }
}

function metadataOf(fields: Readonly<Record<string, string>>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(fields)) metadata.add(name, value);
  return metadata;
}

export interface PairOptions {
  readonly oracle: ServerProgram;
  readonly flags?: readonly string[];
  /** Another program instead of Quorate, to test these tests. */
  readonly ours?: ServerProgram;
  /** Quorate continues a directory of the oracle, so that it keeps a cluster version above its own. */
  readonly inheritsVersion?: boolean;
}

/** Short election timeouts, so that a new server is ready soon. */
export const quick: readonly string[] = ["--heartbeat-interval=50", "--election-timeout=500"];

async function restartAs(member: ServerMember, program: ServerProgram): Promise<void> {
  await member.process.waitForOutput(/set initial cluster version/);
  await member.stop();
  member.program = program;
  member.start();
  await member.ready();
}

export class Pair {
  readonly oracle: Side;
  readonly ours: Side;
  /** The current revision of etcd. Both servers get this value for the name `now`. */
  #now = 1n;
  #compacted = 0n;

  private constructor(oracle: Side, ours: Side) {
    this.oracle = oracle;
    this.ours = ours;
  }

  static async start(
    scope: Scope,
    { oracle, flags = [], ours = "quorate", inheritsVersion }: PairOptions,
  ): Promise<Pair> {
    const clusters = await Promise.all(
      [oracle, inheritsVersion ? oracle : ours].map((program) =>
        ServerCluster.start(scope, { program, members: 1, flags: [...quick, ...flags] }),
      ),
    );
    const [theirs, own] = clusters.map(({ members }) => members[0] as ServerMember) as [ServerMember, ServerMember];
    // Both restart, so that their terms stay equal.
    if (inheritsVersion) await Promise.all([restartAs(theirs, oracle), restartAs(own, ours)]);
    const front = via === undefined ? undefined : await startVia(scope, own, via);
    const left = new Side(scope, theirs);
    const right = new Side(scope, own, front);
    await Promise.all([left.learnIds(), right.learnIds()]);
    return new Pair(left, right);
  }

  /** The revision of the last compaction in etcd. */
  get compacted(): number {
    return Number(this.#compacted);
  }

  get sides(): readonly [Side, Side] {
    return [this.oracle, this.ours];
  }

  /** Sends a request to both, and returns both responses, etcd's first. */
  async call(request: Request): Promise<readonly [Answer, Answer]> {
    const names = { now: this.#now, compacted: this.#compacted };
    const answers = await Promise.all(this.sides.map((side) => side.call(request, names)));
    const [theirs] = answers as [Answer, Answer];
    const revision = revisionOf(theirs);
    if (revision !== undefined && revision > 0) this.#now = BigInt(revision);
    if (request.method === "etcdserverpb.KV/Compact" && theirs.code === 0) {
      this.#compacted = number(request.body["revision"] ?? 0, names);
    }
    return answers as [Answer, Answer];
  }

  async http(ask: HttpAsk): Promise<readonly [HttpAnswer, HttpAnswer]> {
    return (await Promise.all(this.sides.map((side) => side.http(ask)))) as [HttpAnswer, HttpAnswer];
  }

  async stream(request: Request, count: number): Promise<readonly [unknown[], unknown[]]> {
    return (await Promise.all(this.sides.map((side) => side.stream(request, count)))) as [unknown[], unknown[]];
  }

  /** Stops both servers before the scope ends. */
  async stop(): Promise<void> {
    await Promise.all(this.sides.map(({ member }) => member.kill()));
  }
}
