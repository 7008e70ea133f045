/** HTTP/1.1 requests on the ports for members and for clients. */
import type { RequestListener, Server } from "node:http";
import { concatBytes, silentLogger, utf8Encode } from "@quorate/base";
import { encodeMessage, MessageType } from "@quorate/raft";
import { defaultLimits, FakeHost, messageWith, PeerHandler, RefusalLog } from "@quorate/peer/testing";
import { HealthCounters, metricsOnly, Router, ServedMember } from "@quorate/server/testing";
import { readInPartsLater } from "../engine/cuts.ts";
import { memoryServer, responsesTo } from "../engine/http-connection.ts";
import { mutatedRequest } from "../engine/http-request.ts";
import { InternalErrors } from "../engine/internal-errors.ts";
import { stoppedClock } from "../engine/stopped-clock.ts";
import { Difference, type Target } from "../engine/target.ts";

const errors = new InternalErrors();

const peerWords = [
  ...[
    "/raft",
    "/raft/snapshot",
    "/quorate/snapshot",
    "/raft/stream",
    "/raft/stream/msgapp/1",
    "/raft/stream/message/",
    "/raft/probing",
  ],
  ...["/members", "/members/hashkv", "/members/promote/", "/leases/internal", "/downgrade/enabled", "/version"],
  ...["ffffffffffffffff", "18446744073709551616", "3.0.0", "4.0.0", ",unix://b:1", "?<a>"],
];
/** The ID of a member with the default flags. */
const memberPath = "/v2/members/8e9e05c52164694d";
const clientWords = [
  ...["/health", "/livez", "/livez/", "/readyz", "/readyz/", "/metrics", "/debug/vars", "/version", "/v2/members"],
  ...[memberPath, "/linearizable_read", "/non_learner", "?exclude=NOSPACE", "&exclude=", "?serializable=", "&verbose"],
];

function peerHandler(): RequestListener {
  const host = new FakeHost(2n);
  let nowMs = 0;
  const clock = { ...stoppedClock, nowMs: () => nowMs };
  host.leases = (path, body) => Promise.resolve({ status: 200, body: path + body.length });
  const handler = new PeerHandler({
    host,
    clock,
    logger: errors,
    limits: defaultLimits,
    refusals: new RefusalLog(host, stoppedClock, silentLogger),
    peer: () => undefined,
    addRemote: () => undefined,
  });
  return (request, response) => {
    // Otherwise the limit for messages that raise the term would refuse some of them.
    nowMs += 1000;
    host.received.length = 0;
    host.databases.clear();
    handler.handle(request, response);
  };
}

const identity =
  "Host: a\r\nX-Server-From: 1\r\nX-Server-Version: 3.6.0\r\nX-Min-Cluster-Version: 3.0.0\r\n" +
  "X-Etcd-Cluster-ID: 51da9f9d4a4bf362\r\nX-Raft-To: 2\r\nX-PeerURLs: http://a:1\r\n";

const request = (line: string, body: Uint8Array = new Uint8Array(0), headers = identity): Uint8Array =>
  concatBytes([utf8Encode(`${line} HTTP/1.1\r\n${headers}Content-Length: ${body.length}\r\n\r\n`), body]);

let peerServer: Server | undefined;

/** The messages of Raft are not processed. */
export const peerPort: Target = {
  name: "http-peer-port",
  words: [
    "GET ",
    "POST ",
    "/raft",
    "/members",
    "/leases",
    "/internal",
    "Transfer-Encoding: chunked\r\n",
    "%2F",
    "\r\n\r\n",
  ],
  seeds: () => {
    const heartbeat = encodeMessage(messageWith({ type: MessageType.heartbeat }));
    const snapshot = encodeMessage(messageWith({ type: MessageType.snap, term: 1 }));
    const length = new Uint8Array(8);
    length[7] = snapshot.length;
    return [
      request("POST /raft", heartbeat),
      request("POST /raft/snapshot", concatBytes([length, snapshot, utf8Encode("database")])),
      request("GET /raft/stream/message/1"),
      request("GET /members/hashkv", utf8Encode('{"revision":1}')),
      request("POST /members/promote/12"),
      request("GET /version?x=1"),
      request("GET /raft/probing"),
      request("POST /leases", utf8Encode("lease")),
    ];
  },
  mutate: (input, random) => mutatedRequest(input, random, peerWords),
  microsecondsPerByte: 30,
  run: async (input) => {
    peerServer ??= memoryServer(peerHandler());
    const server = peerServer;
    await readInPartsLater(input, async (parts) => {
      const responses = await responsesTo(server, parts);
      // It depends on the time how many uploads run together.
      return responses?.includes("too many snapshots") === true ? undefined : responses;
    });
    errors.expectNone();
  },
};

interface ClientPort {
  readonly server: Server;
  readonly metricsServer: Server;
  readonly settle: () => Promise<void>;
}

async function openClientPort(): Promise<ClientPort> {
  const { member, clock } = await ServedMember.start();
  // Changes of members would wait for other members.
  const changed = (): Promise<never> => Promise.reject(new Error("not changed"));
  Object.defineProperty(member, "changes", { value: { add: changed, remove: changed, update: changed } });
  const router = new Router({
    member,
    logger: errors,
    health: new HealthCounters(),
    enableV2: true,
    cors: ["http://a"],
    advertisedUrls: ["http://b:2379"],
    hosts: ["a"],
    versionJson: () => "{}",
    admitAdmin: () => Promise.resolve(),
    metricsText: () => "",
  });
  return {
    server: memoryServer(router.handle),
    metricsServer: memoryServer(metricsOnly(router.handleFromAnywhere)),
    settle: () => new Promise((done) => setImmediate(done)).then(() => clock.settle()),
  };
}

let clientPort: Promise<ClientPort> | undefined;

export const routes: Target = {
  name: "http-client-port",
  words: [
    "GET ",
    "POST ",
    "PUT ",
    "DELETE ",
    "/v2/members/",
    "?exclude=",
    "&verbose",
    "%2e%2e/",
    "\\",
    "//",
    "\r\n\r\n",
  ],
  seeds: () => {
    const json = "Host: a\r\nOrigin: http://a\r\nContent-Type: application/json\r\n";
    const urls = utf8Encode('{"peerURLs":["http://10.0.0.1:2380"]}');
    return [
      request("POST /v2/members", urls, json),
      request(`DELETE ${memberPath}`, undefined, json),
      request("PUT /v2/members/a1", urls, json),
      ...["/health?serializable=true", "/livez/serializable_read?verbose", "/readyz?exclude=data_corruption"].map(
        (path) => request(`GET ${path}`, undefined, json),
      ),
      ...["/v2/members/leader", "/version"].map((path) => request(`GET ${path}`, undefined, json)),
    ];
  },
  mutate: (input, random) => mutatedRequest(input, random, clientWords),
  microsecondsPerByte: 30,
  run: async (input) => {
    clientPort ??= openClientPort();
    const { server, metricsServer, settle } = await clientPort;
    await readInPartsLater(input, async (parts) => {
      const responses = await responsesTo(server, parts, settle);
      // The memory in the response of /debug/vars changes all the time.
      return responses?.includes('"cmdline"') === true ? undefined : responses;
    });
    const ofMetricsPort = await responsesTo(metricsServer, [Buffer.from(input)], settle);
    if (/^X-Etcd-Cluster-ID: /m.test(ofMetricsPort ?? "")) throw new Difference("the metrics port serves /v2/members");
    errors.expectNone();
  },
};
