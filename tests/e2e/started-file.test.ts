/** With deploy/quorate.service, `systemctl start` waits for a file of the member. */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { freePorts, ownBinary } from "../support/index.ts";

/** Starts a member that gets no quorum. */
function startMember([client, peer, absent]: readonly number[], fileName: string) {
  const scope = scopeOfTest();
  const file = join(scope.dir(), fileName);
  const env = {
    QUORATE_STARTED_FILE: file,
    ETCD_DATA_DIR: scope.dir(),
    ETCD_LISTEN_CLIENT_URLS: `http://127.0.0.1:${client}`,
    ETCD_ADVERTISE_CLIENT_URLS: `http://127.0.0.1:${client}`,
    ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${peer}`,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://127.0.0.1:${peer}`,
    ETCD_INITIAL_CLUSTER: `default=http://127.0.0.1:${peer},absent=http://127.0.0.1:${absent}`,
  };
  return { file, member: scope.spawn({ name: "member", command: ownBinary("quorate"), args: [], env }) };
}

test("a member reports its start without a quorum", async () => {
  const { file, member } = startMember(await freePorts(3), "started");
  await member.waitForOutput(/starting etcd server/);
  expect(existsSync(file)).toBe(true);
  expect(member.output).not.toContain("QUORATE_STARTED_FILE");
});

test("a member reports no start if its client port is taken", async () => {
  const ports = await freePorts(3);
  const other = createServer().listen(ports[0], "127.0.0.1");
  onTestFinished(() => void other.close());
  await once(other, "listening");
  const { file, member } = startMember(ports, "started");
  await member.waitForOutput(/address already in use/);
  expect([(await member.waitForExit()).code, existsSync(file)]).toEqual([1, false]);
});

test("a member that cannot report its start warns, and goes on", async () => {
  const { member } = startMember(await freePorts(3), "missing/started");
  await member.waitForOutput(/cannot tell systemd that the member has started.*starting etcd server/s);
});
