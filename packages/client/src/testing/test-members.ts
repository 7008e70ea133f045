/** Real members with all their services, as the servers of a `TestNetwork`. Their hosts are `m1`, `m2`, and so on. */
import { decodeStatusDetails } from "@quorate/api";
import {
  answered,
  timedOut,
  type Call as ServerCall,
  concatBytes,
  type MemberId,
  type StreamCall,
  type UnaryCall,
} from "@quorate/base";
import { MemoryDisk } from "@quorate/base/testing";
import type { ServerStream, GrpcUnaryHandler } from "@quorate/grpc";
import type { Member, MemberOptions } from "@quorate/member";
// The index of the server's helpers would also load its gateway and its JWT library.
import { MemoryCluster, Node } from "@quorate/member/testing";
import { ServedMember } from "@quorate/server/testing";
import { parseEndpoint } from "../endpoint.ts";
import type { Fields, Outcome } from "../transport.ts";
import type { Etcd } from "../typed/etcd.ts";
import { failed, fakeConnect, type FakeServerStream } from "./fake-network.ts";
import { answer, type Call, TestNetwork, unimplemented } from "./test-network.ts";

const joined = (message: Uint8Array | readonly Uint8Array[]): Uint8Array =>
  message instanceof Uint8Array ? message : concatBytes(message);

function headOf(path: string, fields: Fields): Omit<ServerCall, "onCancel" | "fail"> {
  const metadata = { get: (name: string) => fields.find(([own]) => own === name)?.[1], pairs: () => fields.flat() };
  return { path, metadata, deadlineMs: undefined, peer: { address: "127.0.0.1" }, cancelled: false };
}

function serveStream(served: ServedMember, stream: FakeServerStream): void {
  const call: StreamCall = {
    ...headOf(stream.path, stream.metadata),
    onCancel: (listener) => stream.onCancel(() => listener("cancelled")),
    onMessage: (listener) => {
      stream.onMessage(listener);
      stream.resume();
    },
    holdRequest: () => undefined,
    onHalfClose: (listener) => stream.onHalfClose(listener),
    onDrain: (listener) => stream.onDrain(listener),
    write: (message) => stream.write(joined(message)),
    end: () => stream.end(),
    fail: (status, text) => stream.fail(status, text),
    pause: () => stream.pause(),
    resume: () => stream.resume(),
  };
  stream.pause();
  served.handlersOf(stream.path).stream?.(call as ServerStream);
}

function serveUnary(served: ServedMember, from: Call): Promise<Outcome> {
  const { path, message, metadata } = from;
  const { unary, stream } = served.handlersOf(path);
  return new Promise((resolve) => {
    if (stream !== undefined) {
      // gRPC sends a unary call as a stream with one message.
      const connect = fakeConnect({ stream: (opened) => serveStream(served, opened) });
      const opened = connect(parseEndpoint(from.host), undefined, 0).stream(path, metadata, {
        message: (response) => resolve(answer(response)),
        ended: (end) => resolve(end.ok ? unimplemented : end),
      });
      opened.write(message);
      opened.end();
      return;
    }
    const call: UnaryCall = {
      ...headOf(path, metadata),
      message,
      ownMessage: () => message,
      forgetMessage: () => undefined,
      onCancel: (listener) => {
        from.onCancel = () => listener("cancelled");
      },
      respond: (response) => resolve(answer(joined(response))),
      fail: (status, text, { statusDetails } = {}) =>
        resolve({ ...failed(status, text), ...(statusDetails && decodeStatusDetails(statusDetails)) }),
    };
    if (unary === undefined) resolve(unimplemented);
    else unary(call as Parameters<GrpcUnaryHandler>[0]);
  });
}

function copyTree(from: MemoryDisk, to: MemoryDisk, path: string): void {
  if (from.info(path)?.kind === "directory") {
    to.makeDirectory(path);
    for (const name of from.list(path)) copyTree(from, to, `${path}/${name}`);
    return;
  }
  const source = from.open(path, "read");
  const target = to.open(path, "create");
  // The log is allocated in advance, and tests fill only its start.
  const bytes = new Uint8Array(path.includes("/wal/") ? Math.min(source.size(), 2 ** 20) : source.size());
  source.readAt(bytes, 0);
  target.writeAt(bytes, 0);
  for (const file of [source, target]) file.close();
}

export class TestMembers {
  readonly net: TestNetwork;
  readonly cluster: MemoryCluster;
  /** A client of all members. */
  readonly etcd: Etcd;
  /** The time that members need to tell each other their status. */
  statusDelayMs = 0;
  readonly #served: Map<Member, ServedMember> = new Map();

  constructor(cluster: MemoryCluster) {
    this.cluster = cluster;
    this.net = new TestNetwork(cluster.clock);
    for (const member of cluster.up()) this.#serve(member);
    this.etcd = this.net.etcd();
  }

  #serve(member: Member): void {
    const { cluster, net } = this;
    const name = cluster.nameOf(member);
    const isUp = (id: MemberId): boolean => cluster.up().some((other) => other.id === id);
    const served = ServedMember.around(member, cluster.clock, {
      activeSince: (id) => (isUp(id) ? 1 : 0),
      post: async (url, report, timeoutMs) => {
        if (this.statusDelayMs > 0) await net.sleep(Math.min(this.statusDelayMs, timeoutMs));
        if (this.statusDelayMs >= timeoutMs) return timedOut(timeoutMs, true);
        const other = [...cluster.nodes.values()].find((node) => node.url === url)?.member;
        const bytes = other && this.#served.get(other)?.status.ownView(report);
        return bytes === undefined ? { kind: "closed" } : answered({ status: 200, bytes });
      },
    });
    this.#served.set(member, served);
    cluster.node(name).listener.onRetired = () => net.stop(name);
    net.servers.set(name, {
      unary: (call) => serveUnary(served, call),
      stream: (stream) => serveStream(served, stream),
    });
    net.start(name);
  }

  kill(name: string): void {
    this.net.stop(name);
    this.cluster.kill(name);
  }

  /** Starts a killed member from its disk. */
  async restart(name: string): Promise<void> {
    this.#serve(await this.net.time.yieldTo(() => this.cluster.boot(name)));
  }

  /** Copies the disk of the only member. @returns a function that restarts the member from the copy. */
  backUp(): () => Promise<void> {
    const copy = new MemoryDisk();
    copyTree(this.cluster.node("m1").disk, copy, "/data");
    return async () => {
      this.kill("m1");
      this.cluster.nodes.set("m1", new Node("m1", copy));
      await this.restart("m1");
    };
  }

  /** Starts a member that the cluster has added. */
  async join(name: string): Promise<void> {
    const { cluster } = this;
    const listed = cluster.leader()?.stateMachine.membership.list() ?? [];
    const names = listed.map(({ peerUrls }) => new URL(peerUrls[0] ?? "").hostname);
    cluster.nodes.set(name, new Node(name));
    this.#serve(await this.net.time.yieldTo(() => cluster.boot(name, "existing", names)));
  }

  /**
   * Replaces the only member by a new one with another timeline, as the restore of a backup does.
   *
   * @param write writes that timeline, before other clients can connect.
   * @param options another `initialClusterToken` gives the cluster another ID.
   */
  async restore(write: (etcd: Etcd) => Promise<unknown>, options: Partial<MemberOptions> = {}): Promise<void> {
    const { cluster, net } = this;
    this.kill("m1");
    cluster.nodes.set("m1", Object.assign(new Node("m1"), { overrides: options }));
    const member = await net.time.yieldTo(() => cluster.boot("m1"));
    while (!member.publisher.isPublished) await net.sleep(10);
    this.#serve(member);
    net.stop("m1");
    net.servers.set("restored", net.servers.get("m1") ?? { unary: () => unimplemented });
    await write(net.etcd({ endpoints: ["restored"] }));
    net.servers.delete("restored");
    net.start("m1");
  }
}

/** Returns a test that runs next to a new cluster. `test.each` passes its row after the members. */
export function withMembers<Row extends unknown[]>(
  count: number,
  body: (members: TestMembers, ...row: Row) => Promise<void>,
): (...row: Row) => Promise<void> {
  return async (...row) => {
    const members = new TestMembers(await MemoryCluster.start(count));
    await members.net.run(() => body(members, ...row));
  };
}

/** `withMembers` for a cluster of one. */
export function withMember<Row extends unknown[]>(
  body: (members: TestMembers, ...row: Row) => Promise<void>,
): (...row: Row) => Promise<void> {
  return withMembers(1, body);
}
