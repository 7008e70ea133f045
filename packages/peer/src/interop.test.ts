import { answered, hexId, type MemberId, newScheduler, toMemberId, utf8Decode } from "@quorate/base";
import { processClock } from "@quorate/base/testing";
import type { TlsPolicy } from "@quorate/platform";
import { Certificates } from "@quorate/platform/testing";
import { type Message, MessageType, newEntry } from "@quorate/raft";
import { afterEach, describe, expect, test } from "vitest";
import { freePort } from "../../../tests/support/index.ts";
import { fetchHashKv, fetchMembers, fetchVersions, findRunning, postPromote } from "./queries/queries.ts";
import { streamsOf, type TransportMember } from "./testing/cluster.ts";
import { FakeHost, MemoryLogger } from "./testing/fake-host.ts";
import { TestFollower } from "./testing/follower.ts";
import { messageWith } from "./testing/messages.ts";
import { EtcdProcess, installedEtcds, type RealEtcd } from "./testing/real-etcd.ts";
import { PeerTransport } from "./transport.ts";

const cleanups: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

interface Joined extends TransportMember {
  readonly etcd: EtcdProcess;
  readonly reader: TestFollower;
  /** All messages in their order, also snapshots and heartbeats. */
  readonly seen: Message[];
}

/** Adds a learner to a running etcd, and starts a transport as this learner. */
async function joinAsLearner(etcd: EtcdProcess, tls?: TlsPolicy): Promise<Joined> {
  const logger = new MemoryLogger();
  const url = `${tls === undefined ? "http" : "https"}://127.0.0.1:${await freePort()}`;
  const secure = tls === undefined ? {} : { tls };
  etcd.ctl("member", "add", "ours", `--peer-urls=${url}`, "--learner");
  const cluster = (
    await fetchMembers([etcd.peerUrl], {
      timeoutMs: 2_000,
      logger,
      scheduler: newScheduler(processClock),
      ...secure,
    })
  ).value;
  const ours = cluster.members.find((member) => member.peerUrls.includes(url));
  const theirs = cluster.members.find((member) => member.peerUrls.includes(etcd.peerUrl));
  expect(ours?.isLearner).toBe(true);

  const host = new FakeHost(ours?.id ?? 0n, cluster.clusterId);
  host.urls = [url];
  const transport = new PeerTransport(host, { clock: processClock, logger, dialTimeoutMs: 2_000, ...secure });
  cleanups.push(() => transport.close());
  const reader = new TestFollower();
  const seen: Message[] = [];
  host.onStep = (message) => {
    seen.push(message);
    const answer = reader.step(message);
    if (answer !== undefined) transport.send([answer]);
  };
  await transport.listen([url]);
  transport.addPeer(theirs?.id ?? toMemberId(0n), [etcd.peerUrl]);
  return { host, transport, logger, url, etcd, reader, seen };
}

/** Waits until all four streams are open and the log has arrived. Returns the leader. */
async function untilReplicated(joined: Joined): Promise<MemberId> {
  const { host, reader, transport } = joined;
  await host.until(() => reader.heartbeats > 3 && reader.lastIndex() > 0);
  await untilStreamed(joined, reader.leader);
  expect(transport.activeSince(reader.leader)).toBeGreaterThan(0);
  return reader.leader;
}

function untilStreamed(member: TransportMember, peer: MemberId, withinMs?: number): Promise<void> {
  return member.host.until(() => {
    const { served, dialed } = streamsOf(member, peer);
    return served === 2 && dialed === 2;
  }, withinMs);
}

async function startEtcd(real: RealEtcd, flags: readonly string[] = []): Promise<EtcdProcess> {
  const etcd = await EtcdProcess.start(real, flags);
  cleanups.push(() => etcd.stop());
  return etcd;
}

/** Flags for an early snapshot, so that a new member needs it. Not all versions have them. */
const earlyCompaction: Record<string, readonly string[]> = {
  "3.5": ["--snapshot-count=10", "--experimental-snapshot-catchup-entries=10"],
  "3.6": ["--snapshot-count=10", "--experimental-snapshot-catchup-entries=10"],
  "3.7": ["--snapshot-count=10", "--snapshot-catchup-entries=10"],
};

/** Writes so many entries that etcd removes the first ones from its log. */
async function fillLog({ clientUrl }: EtcdProcess): Promise<void> {
  for (let i = 0; i < 130; i++) {
    const body = JSON.stringify({ key: btoa(`key-${i}`), value: btoa("v".repeat(1_000)) });
    const response = await fetch(`${clientUrl}/v3/kv/put`, { method: "POST", body });
    expect(response.status, await response.text()).toBe(200);
  }
}

describe.each(installedEtcds())("the peer protocol with etcd $version", (real) => {
  test("etcd opens and accepts streams, sends its log and heartbeats, and reports a removal with status 410", async () => {
    const etcd = await startEtcd(real);
    const joined = await joinAsLearner(etcd);
    const { host, reader, seen } = joined;
    const leader = await untilReplicated(joined);

    etcd.ctl("put", "a-key-of-ours", "x".repeat(100_000));
    const arrived = (): boolean =>
      [...reader.log.values()].some((entry) => utf8Decode(entry.data.subarray(0, 100)).includes("a-key-of-ours"));
    await host.until(arrived);
    await host.until(() => reader.commit === reader.lastIndex());
    for (let index = 1; index <= reader.lastIndex(); index++) expect(reader.log.get(index)?.index).toBe(index);
    const appends = seen.filter((message) => message.type === MessageType.app);
    expect(appends.every((m) => m.from === leader && m.to === host.memberId && m.term > 0)).toBe(true);
    expect(etcd.running()).toBe(true);
    expect(host.unreachable).toEqual([]);

    etcd.ctl("member", "remove", hexId(host.memberId));
    await host.until(() => host.removedSeen > 0);
  });

  test("etcd is found by its own ID at its peer URL, and not by the ID of another member", async () => {
    const etcd = await startEtcd(real);
    const { host } = await joinAsLearner(etcd);
    const options = { timeoutMs: 2_000, logger: new MemoryLogger(), scheduler: newScheduler(processClock) };
    const { clusterId, members } = (await fetchMembers([etcd.peerUrl], options)).value;
    const theirs = members.find(({ peerUrls }) => peerUrls.includes(etcd.peerUrl))?.id ?? toMemberId(0n);
    const at = (memberId: MemberId) =>
      findRunning(["http://127.0.0.1:1", etcd.peerUrl], { memberId, clusterId, serverVersion: "3.6.0" }, options);
    expect(await at(theirs)).toEqual(answered(true));
    expect(await at(host.memberId)).toEqual(answered(false));
  });

  test("etcd and Quorate check each other's certificates", async () => {
    const certificates = new Certificates();
    cleanups.push(() => certificates.remove());
    certificates.createCa("ca");
    certificates.certificate("peer");
    const etcd = await startEtcd(real, [
      "--peer-client-cert-auth",
      `--peer-cert-file=${certificates.path("peer.pem")}`,
      `--peer-key-file=${certificates.path("peer.key")}`,
      `--peer-trusted-ca-file=${certificates.path("ca.pem")}`,
      "--peer-cert-allowed-cn=peer",
    ]);
    const joined = await joinAsLearner(etcd, certificates.policy("peer", { allowedCommonNames: ["peer"] }));
    await untilReplicated(joined);
  });

  test("etcd and Quorate connect with self-signed certificates", async () => {
    const certificates = new Certificates();
    cleanups.push(() => certificates.remove());
    certificates.createCa("own");
    const etcd = await startEtcd(real, ["--peer-auto-tls"]);
    const tls = certificates.policy("own", { ca: "own", requireClientCertificate: false, trustAnyServer: true });
    await untilReplicated(await joinAsLearner(etcd, tls));
  });

  test("etcd answers queries of a member", async () => {
    const etcd = await startEtcd(real);
    const { host } = await joinAsLearner(etcd);
    const options = { timeoutMs: 5_000, logger: new MemoryLogger() };
    const version = (await fetchVersions([etcd.peerUrl], options)).value;
    expect(version?.server.startsWith(`${real.version}.`)).toBe(true);
    const hash = (await fetchHashKv([etcd.peerUrl], host.clusterId, 0, options)).value;
    expect([hash?.status, hash?.body]).toEqual([200, expect.stringMatching(/"hash":\d+/)]);
    const unknown = await postPromote([etcd.peerUrl], toMemberId(1n), options);
    expect(unknown).toEqual({ status: 404, body: "membership: ID not found\n" });
  });
});

describe.each(installedEtcds().filter(({ version }) => version in earlyCompaction))(
  "snapshots with etcd $version",
  (real) => {
    test("etcd uploads its database to a member that needs removed log entries, and then sends the later entries", async () => {
      const etcd = await startEtcd(real, earlyCompaction[real.version]);
      await fillLog(etcd);
      const { host, reader } = await joinAsLearner(etcd);
      await host.until(() => reader.snapshotIndex > 0);
      const database = host.databases.get(reader.snapshotIndex);
      expect(database).toBeDefined();
      const view = new DataView((database as Uint8Array).buffer);
      expect([view.getUint32(16, true).toString(16), view.byteLength % 4096]).toEqual(["ed0cdaed", 0]);
      etcd.ctl("put", "after", "the snapshot");
      await host.until(() => reader.lastIndex() > reader.snapshotIndex);
      expect(etcd.running()).toBe(true);
    });

    test("etcd accepts a snapshot from a Quorate leader, and then the later entries on its streams", async () => {
      // A real leader creates the snapshot. Then this process takes the place of the leader, and a real member that of
      // the learner.
      const first = await startEtcd(real, earlyCompaction[real.version]);
      await fillLog(first);
      const learner = await joinAsLearner(first);
      await learner.host.until(() => learner.reader.snapshotIndex > 0);
      const snapshot = learner.seen.find((message) => message.type === MessageType.snap) as Message;
      const database = learner.host.databases.get(learner.reader.snapshotIndex) as Uint8Array;
      const [members, versions] = await Promise.all(
        ["/members", "/version"].map(async (path) => await (await fetch(`${first.peerUrl}${path}`)).text()),
      );
      await learner.transport.close();
      await first.stop();

      const logger = new MemoryLogger();
      const host = new FakeHost(snapshot.from, learner.host.clusterId);
      host.urls = [first.peerUrl];
      host.membersJson = () => members ?? "";
      host.versionJson = () => versions ?? "";
      const transport = new PeerTransport(host, { clock: processClock, logger, dialTimeoutMs: 2_000 });
      cleanups.push(() => transport.close());
      await transport.listen([first.peerUrl]);
      transport.addPeer(snapshot.to, [learner.url]);
      const cluster = `n1=${first.peerUrl},ours=${learner.url}`;
      const joiner = await EtcdProcess.join(real, "ours", learner.url, cluster);
      cleanups.push(() => joiner.stop());
      await untilStreamed({ host, transport, logger, url: "" }, snapshot.to, 20_000);

      const toJoiner = { from: snapshot.from, to: snapshot.to, term: snapshot.term };
      transport.sendSnapshot(snapshot, { size: database.length, chunks: () => [database], close: () => undefined });
      await host.until(() => host.snapshots.length > 0, 20_000);
      expect(host.snapshots).toEqual([{ id: snapshot.to, ok: true }]);
      const { index, term } = snapshot.snapshot?.metadata ?? { index: 0, term: 0 };
      // After a snapshot, etcd closes and opens all streams. So repeat messages that may be lost meanwhile.
      const sendUntil = async (message: Message, condition: () => boolean): Promise<void> => {
        for (let attempt = 0; attempt < 40 && !condition(); attempt++) {
          transport.send([message]);
          await host.until(condition, 500).catch(() => undefined);
        }
        expect(condition(), joiner.output().slice(-3_000)).toBe(true);
      };
      for (let next = index; next < index + 3; next++) {
        const entries = [newEntry(0, snapshot.term, next + 1, new Uint8Array(0))];
        const logTerm = next === index ? term : snapshot.term;
        const append = messageWith({ ...toJoiner, type: MessageType.app, index: next, logTerm, entries, commit: next });
        const isAck = (m: Message): boolean => m.type === MessageType.appResp && !m.reject && m.index === next + 1;
        await sendUntil(append, () => host.received.some(isAck));
      }
      await untilStreamed({ host, transport, logger, url: "" }, snapshot.to, 20_000);
      const heartbeat = messageWith({ ...toJoiner, type: MessageType.heartbeat, commit: index + 3 });
      await sendUntil(heartbeat, () => host.received.some((m) => m.type === MessageType.heartbeatResp));
      expect(joiner.running()).toBe(true);
    });
  },
);
