import { Client, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import {
  decodeWatchResponse,
  encodeRangeRequest,
  encodeWatchRequest,
  KVMethods,
  newWatchCreateRequest,
  WatchMethods,
} from "@quorate/api";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { pause, realBinary, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { bytes } from "./support/kv-client.ts";

const scope = new Scope();
afterAll(() => scope.close());

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";
const hasLeader = new Metadata();
hasLeader.set("hasleader", "true");
const toBuffer = (raw: Uint8Array): Buffer => Buffer.from(raw);

/** Makes calls that require a leader. Each resolves with `ok` or with the text of its error. */
function callsTo(member: ServerMember): { watch(): Promise<string>; read(): Promise<string> } {
  const client = new Client(new URL(member.clientUrl).host, credentials.createInsecure(), { "grpc.enable_retries": 0 });
  onTestFinished(() => client.close());
  const key = bytes("k");
  return {
    watch: () =>
      new Promise((resolve) => {
        const options = { deadline: Date.now() + 20_000 };
        const stream = client.makeBidiStreamRequest(WatchMethods.watch, toBuffer, toBuffer, hasLeader, options);
        stream.on("error", (error: ServiceError) => resolve(error.details));
        stream.on("data", (raw: Buffer) => {
          resolve(decodeWatchResponse(raw).created ? "ok" : "not created");
          stream.cancel();
        });
        stream.write(encodeWatchRequest({ createRequest: { ...newWatchCreateRequest(), key } }));
      }),
    read: () =>
      new Promise((resolve) => {
        const request = encodeRangeRequest({ key, serializable: true });
        const options = { deadline: Date.now() + 20_000 };
        client.makeUnaryRequest(KVMethods.range, toBuffer, toBuffer, request, hasLeader, options, (error) =>
          resolve(error?.details ?? "ok"),
        );
      }),
  };
}

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("calls that require a leader", () => {
  test("after the leader is killed, followers refuse no call with hasleader, unless the quorum is lost", async () => {
    // Followers hold calls for two election timeouts, which must be enough for an election on a busy machine.
    const cluster = await ServerCluster.start(scope, { program, flags: ["--election-timeout=3000"] });
    const leader = await cluster.leader();
    const followers = cluster.members.filter((member) => member !== leader);
    const clients = followers.map(callsTo);
    for (const client of clients) expect(await client.watch()).toBe("ok");

    const calls: Promise<string>[] = [];
    const killed = leader.kill();
    for (let round = 0; round < 100; round++) {
      for (const client of clients) calls.push(client.watch(), client.read());
      await pause(3);
    }
    await killed;
    expect(new Set(await Promise.all(calls))).toEqual(new Set(["ok"]));

    const next = await cluster.leader();
    const last = clients[followers.findIndex((member) => member !== next)] as ReturnType<typeof callsTo>;
    await next.kill();
    await waitFor("a refusal", async () => (await last.read()) === "etcdserver: no leader", { timeoutMs: 60_000 });
    expect(await last.watch()).toBe("etcdserver: no leader");
  });
});
