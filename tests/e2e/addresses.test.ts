import { cpSync, renameSync, rmSync } from "node:fs";
import { Certificates } from "@quorate/platform/testing";
import { afterEach, describe, expect, test } from "vitest";
import { freePorts, realBinary, Scope, ServerCluster, type ServerMember } from "../support/index.ts";
import { accepted, follow, logged, refused } from "./support/advice.ts";
import { listedBy, startAsPrinted } from "./support/members.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

type Three = [ServerMember, ServerMember, ServerMember];

const newUrls = async (count: number): Promise<string[]> =>
  (await freePorts(count)).map((port) => `http://127.0.0.1:${port}`);
const https = ({ peerUrl }: ServerMember): string => peerUrl.replace("http:", "https:");
const listOf = (urls: readonly string[]): string => urls.map((url, i) => `m${i + 1}=${url}`).join(",");

/** Replaces or adds flags. */
function setFlags(member: ServerMember, flags: Readonly<Record<string, string>>): void {
  const kept = member.flags.filter((flag) => flags[flag.slice(2).split("=")[0] ?? ""] === undefined);
  member.flags = [...kept, ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)];
}

const at = (url: string): Record<string, string> => ({ "listen-peer-urls": url, "initial-advertise-peer-urls": url });

async function restart(member: ServerMember, flags: Readonly<Record<string, string>> = {}): Promise<void> {
  await member.stop();
  setFlags(member, flags);
  member.start();
  await member.ready();
}

/** Waits until a member lists `urls` for m1, m2, …. */
async function expectListed(member: ServerMember, urls: readonly string[]): Promise<void> {
  const listed = async (): Promise<string> =>
    (await listedBy(member))
      .map(({ name, peerUrls }) => `${name}=${peerUrls}`)
      .sort()
      .join(",");
  await expect.poll(listed, { timeout: 20_000, interval: 200 }).toBe(listOf(urls));
}

async function expectWorksAfterRestart(cluster: ServerCluster): Promise<void> {
  await Promise.all(cluster.members.map((member) => member.kill()));
  cluster.startAll();
  await cluster.ready();
  await accepted(cluster.members[0] as ServerMember, "put after restart");
}

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("addresses of members", () => {
  test("the second update to https is refused while the members listen with http, and the advised order reaches TLS", async () => {
    const certificates = new Certificates();
    scope.defer(() => rmSync(certificates.folder, { recursive: true }));
    certificates.createCa("ca");
    certificates.certificate("peer");
    const flags = [
      `--peer-cert-file=${certificates.path("peer.pem")}`,
      `--peer-key-file=${certificates.path("peer.key")}`,
      `--peer-trusted-ca-file=${certificates.path("ca.pem")}`,
    ];
    const cluster = await ServerCluster.start(scope, { program: "quorate", flags });
    const [m1, m2, m3] = cluster.members as Three;
    await accepted(m3, `member update m1 --peer-urls=${https(m1)}`);
    const update = `member update m2 --peer-urls=${https(m2)}`;
    const why = /unhealthy cluster[^]*only 1 of 3 voters would answer[^]*\(m1\) does not answer at https/;
    await refused(m2, update, why);
    await refused(m3, `member update m3 --peer-urls=${https(m3)}`, why);
    await follow(await refused(m1, update, why), "update");
    await accepted(m1, update);

    await restart(m2, at(https(m2)));
    for (const member of [m1, m3]) {
      await accepted(m2, `member update ${member.name} --peer-urls=${https(member)}`);
      await restart(member, at(https(member)));
    }
    await expectWorksAfterRestart(cluster);
    await expectListed(m1, cluster.members.map(https));
  });

  test.each([1, 2])(
    "in a cluster of %i, a member moves first and is updated afterwards, as the warning or the refusal says",
    async (members) => {
      const cluster = await ServerCluster.start(scope, { program: "quorate", members });
      const [m1, ...others] = cluster.members as [ServerMember];
      const [url] = (await newUrls(1)) as [string];
      const advice =
        members === 1
          ? undefined
          : await refused(m1, `member update m1 --peer-urls=${url}`, /first restart \w+ \(m1\) so that it listens/);
      await restart(m1, at(url));
      const warning = await logged(m1, "the stored peer URLs of this member differ from its flags");
      await follow(advice ?? String(warning["advice"]), "update");
      await expectWorksAfterRestart(cluster);
      await expectListed(m1, [url, ...others.map(({ peerUrl }) => peerUrl)]);
      expect(m1.process.output).not.toContain("differ from its flags");
    },
  );

  test("members that have all moved say what to do, and find each other one after the other with --addresses-changed", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", flags: ["--election-timeout=500"] });
    const [m1, m2, m3] = cluster.members as Three;
    await accepted(m1, "put k before");
    await Promise.all(cluster.members.map((member) => member.kill()));
    const urls = await newUrls(3);
    for (const [i, member] of cluster.members.entries()) {
      setFlags(member, { ...at(urls[i] as string), "initial-cluster": listOf(urls) });
    }
    m1.start();
    const { advice } = await logged(m1, "the stored peer URLs of this member differ from its flags");
    expect(advice).toMatch(/The stored URLs count.*--addresses-changed/);
    await m1.kill();

    for (const member of cluster.members) setFlags(member, { "addresses-changed": "true" });
    m1.start();
    expect(await logged(m1, "--addresses-changed cannot use an entry of --initial-cluster")).toMatchObject({
      reason: expect.stringContaining("does not answer there"),
    });
    m2.start();
    await Promise.all([m1.ready(), m2.ready()]);
    await expectListed(m1, [urls[0] as string, urls[1] as string, m3.peerUrl]);
    m3.start();
    await m3.ready();
    await expectListed(m3, urls);
    expect(await accepted(m3, "get k --print-value-only")).toBe("before\n");

    // The flag and its list stay in the service files, while one member moves in the ordinary way.
    const [later] = (await newUrls(1)) as [string];
    // For an election timeout after the first move, the members would record the listed URL again if m3 answered there.
    await m3.stop();
    await accepted(m1, `member update m3 --peer-urls=${later}`);
    setFlags(m3, at(later));
    await expectWorksAfterRestart(cluster);
    await expectListed(m2, [urls[0] as string, urls[1] as string, later]);
  });

  test("copied directories that swap their addresses ignore a wrong list, and record the right one", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate" });
    const [m1, m2, m3] = cluster.members as Three;
    await accepted(m1, "put k before");
    await cluster.stop();
    const urls = [m2.peerUrl, m3.peerUrl, m1.peerUrl];
    for (const [i, member] of cluster.members.entries()) {
      renameSync(member.dataDir, `${member.dataDir}.old`);
      cpSync(`${member.dataDir}.old`, member.dataDir, { recursive: true });
      const list = member === m1 ? [m2.peerUrl, m1.peerUrl, m3.peerUrl] : urls;
      setFlags(member, { ...at(urls[i] as string), "initial-cluster": listOf(list), "addresses-changed": "true" });
    }
    cluster.startAll();
    await m1.process.waitForOutput(/\(m2\) does not answer there \(member \w+ \(m3\) answers there\)/);
    await cluster.ready();
    await expectListed(m2, urls);
    for (const member of cluster.members) setFlags(member, { "addresses-changed": "false" });
    await expectWorksAfterRestart(cluster);
    expect(await accepted(m1, "get k --print-value-only")).toBe("before\n");
  });

  test("members that each ran alone warn when their flags name one cluster, and their advice leads to one", async () => {
    const cluster = await ServerCluster.create(scope, { program: "quorate" });
    const [m1, m2] = cluster.members as Three;
    for (const member of cluster.members) setFlags(member, { "initial-cluster": `${member.name}=${member.peerUrl}` });
    cluster.startAll();
    await cluster.ready();
    await accepted(m1, "put k kept");
    const list = listOf(cluster.members.map(({ peerUrl }) => peerUrl));
    await Promise.all(cluster.members.map((member) => restart(member, { "initial-cluster": list })));
    const message = "this member is a cluster of its own, although --initial-cluster names others";
    const lines = await Promise.all(cluster.members.map((member) => logged(member, message)));
    expect(lines.map(({ level }) => level)).toEqual(["warn", "warn", "warn"]);

    await m2.stop();
    renameSync(m2.dataDir, `${m2.dataDir}.alone`);
    startAsPrinted(m2, await follow(String(lines[0]?.["advice"]), "add"));
    await m2.ready();
    expect(await accepted(m2, "get k --print-value-only")).toBe("kept\n");
  });
});
