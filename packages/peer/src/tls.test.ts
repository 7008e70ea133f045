import { newScheduler } from "@quorate/base";
import { processClock } from "@quorate/base/testing";
import { once } from "node:events";
import { type AddressInfo, connect as connectPlain, createServer } from "node:net";
import { Duplex } from "node:stream";
import { connect } from "node:tls";
import { type TlsPolicy } from "@quorate/platform";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { fetchMembers } from "./queries/queries.ts";
import { introduce, startTransportMember, type TransportMember, untilStreaming } from "./testing/cluster.ts";
import { MemoryLogger } from "./testing/fake-host.ts";
import { appendsWith, messageWith } from "./testing/messages.ts";

const closedEarly =
  "the other side closed the connection during the TLS handshake: it has timed out, or refuses this member's certificate; its log says why";

let certificates: Certificates;
const started: TransportMember[] = [];

beforeAll(() => {
  certificates = new Certificates();
  certificates.createCa("ca");
  certificates.createCa("other-ca");
  certificates.certificate("good", { commonName: "peer", names: "IP:127.0.0.1,DNS:localhost" });
  certificates.certificate("renewed");
  certificates.certificate("elsewhere", { names: "IP:10.1.2.3" });
  certificates.certificate("stranger", { ca: "other-ca" });
  certificates.certificate("unnamed", { commonName: "somebody", names: "" });
  certificates.revocationList("list", ["renewed"]);
});

afterEach(() => Promise.all(started.splice(0).map(({ transport }) => transport.close())));
afterAll(() => certificates.remove());

async function start(id: bigint, tls: TlsPolicy): Promise<TransportMember> {
  const member = await startTransportMember(id, { tls });
  started.push(member);
  return member;
}

/** Requests the members from a member with these TLS settings. Returns them or the error. */
const asks = (url: string, tls: TlsPolicy): Promise<unknown> =>
  fetchMembers([url], { tls, timeoutMs: 3_000, logger: new MemoryLogger(), scheduler: newScheduler(processClock) });

test("members with certificates of the same CA connect in both directions", async () => {
  const a = await start(0xa1n, certificates.policy("good"));
  const b = await start(0xb2n, certificates.policy("good"));
  expect(a.url).toMatch(/^https:/);
  introduce([a, b]);
  await untilStreaming([a, b]);
  const database = new Uint8Array(2_000_000).fill(3);
  a.transport.sendSnapshot(
    messageWith({
      type: 7,
      from: a.host.memberId,
      to: b.host.memberId,
      snapshot: {
        data: new Uint8Array(0),
        metadata: {
          index: 9,
          term: 1,
          confState: { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
        },
      },
    }),
    { size: database.length, chunks: () => [database], close: () => undefined },
  );
  b.transport.send([messageWith({ type: 8, from: b.host.memberId, to: a.host.memberId, term: 5 })]);
  await a.host.until(() => a.host.received.length === 1 && a.host.snapshots.length === 1);
  expect(a.host.snapshots[0]?.ok).toBe(true);
  expect(b.host.databases.get(9)?.length).toBe(database.length);
});

test("appends with very many entries also arrive completely over TLS", async () => {
  const a = await start(0xa1n, certificates.policy("good"));
  const b = await start(0xb2n, certificates.policy("good"));
  introduce([a, b]);
  await untilStreaming([a, b]);
  a.transport.send(appendsWith(a, b, [30_000, 30_000, 1]));
  const { received } = b.host;
  // The condition runs after each part, so it must be cheap.
  await b.host.until(() => received.reduce((sum, { entries }) => sum + entries.length, 0) === 60_001, 50_000);
  expect(received.flatMap(({ entries }) => entries).findIndex(({ index }, i) => index !== i + 1)).toBe(-1);
});

test("a member refuses a client without a certificate, or with one of another CA", async () => {
  const { url } = await start(0xa1n, certificates.policy("good"));
  const port = Number(new URL(url).port);
  const outcome = await new Promise<string>((resolve) => {
    const socket = connect({ port, host: "127.0.0.1", ca: certificates.read("ca.pem") });
    socket.on("secureConnect", () => socket.write("GET /version HTTP/1.1\r\nHost: x\r\n\r\n"));
    socket.on("data", () => resolve("answered"));
    socket.on("error", () => resolve("refused"));
    socket.on("close", () => resolve("refused"));
  });
  expect(outcome).toBe("refused");
  await expect(asks(url, certificates.policy("stranger"))).resolves.toHaveProperty("kind", "unknown");
  await expect(asks(url, certificates.policy("good"))).resolves.toHaveProperty("kind", "answer");
});

test("TLS handshakes with many clients at a time are spread over several turns", async () => {
  const nextTurn = vi.spyOn(processClock, "nextTurn");
  const { url } = await start(0xa1n, certificates.policy("good"));
  const hello = await new Promise<Buffer>((resolve) => {
    const server = createServer((socket) => socket.once("data", resolve).once("data", () => socket.destroy()));
    server.listen(0, "127.0.0.1", () => {
      connect({ port: (server.address() as AddressInfo).port, host: "127.0.0.1" }).on("error", () => server.close());
    });
  });
  const answers: Promise<unknown>[] = [];
  for (let i = 0; i < 20; i++) {
    const socket = connectPlain(Number(new URL(url).port), "127.0.0.1");
    socket.write(hello);
    answers.push(once(socket, "data").finally(() => socket.destroy()));
  }
  await Promise.all(answers);
  expect(nextTurn.mock.calls.length).toBeGreaterThanOrEqual(5);
  nextTurn.mockRestore();
});

test("a member does not trust a server whose certificate is for another address, from another CA, or revoked", async () => {
  const elsewhere = await start(0xa1n, certificates.policy("elsewhere"));
  await expect(asks(elsewhere.url, certificates.policy("good"))).resolves.toHaveProperty("kind", "unknown");
  await expect(asks(elsewhere.url, certificates.policy("good", { trustAnyServer: true }))).resolves.toHaveProperty(
    "kind",
    "answer",
  );
  const stranger = await start(0xb2n, certificates.policy("stranger"));
  await expect(asks(stranger.url, certificates.policy("good"))).resolves.toHaveProperty("kind", "unknown");
  const revoked = await start(0xc3n, certificates.policy("renewed"));
  await expect(asks(revoked.url, certificates.policy("good"))).resolves.toHaveProperty("kind", "answer");
  await expect(asks(revoked.url, certificates.policy("good", { crl: "list.der" }))).resolves.toHaveProperty(
    "kind",
    "unknown",
  );
});

test("a member logs that another member refuses its certificate", async () => {
  const { url, logger } = await start(0xa1n, certificates.policy("elsewhere"));
  await expect(
    asks(url, certificates.policy("good", { allowedHostnames: ["elsewhere.test"] })),
  ).resolves.toHaveProperty("kind", "unknown");
  const errors = (): unknown[] => logger.lines.map(({ fields }) => fields?.["error"]);
  await expect.poll(errors).toContainEqual(closedEarly);
  logger.lines.length = 0;
  await expect(asks(url, certificates.policy("good", { trustAnyServer: true }))).resolves.toHaveProperty(
    "kind",
    "answer",
  );
  expect(errors()).toEqual([]);
});

test("the certificate of a client must name its address, unless it names none or the check is off", async () => {
  const { url, logger } = await start(0xa1n, certificates.policy("good"));
  await expect(asks(url, certificates.policy("elsewhere"))).resolves.toHaveProperty("kind", "unknown");
  expect(logger.lines.map(({ fields }) => fields?.["error"])).toContainEqual(
    "x509: certificate is valid for 10.1.2.3, not 127.0.0.1",
  );
  await expect(asks(url, certificates.policy("unnamed"))).resolves.toHaveProperty("kind", "answer");
  const lenient = await start(0xb2n, certificates.policy("good", { checkClientAddress: false }));
  await expect(asks(lenient.url, certificates.policy("elsewhere"))).resolves.toHaveProperty("kind", "answer");
});

test("each of several allowed common names and host names is accepted on both sides", async () => {
  const allowedCommonNames = ["first", "peer"];
  const named = await start(0xa1n, certificates.policy("good", { allowedCommonNames }));
  await expect(asks(named.url, certificates.policy("good", { allowedCommonNames }))).resolves.toHaveProperty(
    "kind",
    "answer",
  );
  await expect(asks(named.url, certificates.policy("unnamed"))).resolves.toHaveProperty("kind", "unknown");
  const others = certificates.policy("good", { allowedCommonNames: ["other"] });
  await expect(asks(named.url, others)).resolves.toHaveProperty("kind", "unknown");
  const host = await start(0xb2n, certificates.policy("good", { allowedHostnames: ["elsewhere", "localhost"] }));
  await expect(asks(host.url, certificates.policy("good"))).resolves.toHaveProperty("kind", "answer");
  await expect(asks(host.url, certificates.policy("renewed"))).resolves.toHaveProperty("kind", "unknown");
});

test("a member logs no bad certificate if a caller gives up during the handshake", async () => {
  const { url, logger } = await start(0xa1n, certificates.policy("good"));
  const raw = connectPlain(Number(new URL(url).port), "127.0.0.1");
  const caller = connect({ socket: new Duplex({ read: () => undefined, write: (hello) => raw.write(hello) }) });
  await once(raw, "data");
  for (const socket of [raw, caller]) socket.destroy();
  const errors = (): unknown[] => logger.lines.flatMap(({ fields }) => fields?.["error"] ?? []);
  await expect.poll(errors).toEqual([closedEarly]);
});
