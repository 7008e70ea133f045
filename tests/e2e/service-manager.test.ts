import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { Scope, ServerCluster, type ServerMember } from "../support/index.ts";
import { openNotifySocket } from "../support/notify-socket.ts";
import { hasPerl, isLinux } from "../support/system.ts";

const scope = new Scope();
afterAll(() => scope.close());

describe.runIf(isLinux && hasPerl)("under systemd", () => {
  test("a unit of etcd with Type=notify learns that the member is ready, on a machine without any command", async () => {
    const { path: socket, systemd } = await openNotifySocket(scope);
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
    const [member] = cluster.members as [ServerMember];
    member.env = { ...member.env, NOTIFY_SOCKET: socket, PATH: "/nothing" };
    cluster.startAll();
    await cluster.ready();
    // systemd ignores a message from any other process.
    await systemd.waitForOutput(new RegExp(`received READY=1 from ${member.process.pid}\n`));
    await member.process.waitForOutput(/successfully notified init daemon/);
    await cluster.stop();
  });

  test("a member that waits for its bootstrap is ready with a majority, and its status names the missing members", async () => {
    const { path, systemd } = await openNotifySocket(scope);
    const cluster = await ServerCluster.create(scope, { program: "quorate" });
    const [m1, m2, m3] = cluster.members as [ServerMember, ServerMember, ServerMember];
    m1.env = { ...m1.env, NOTIFY_SOCKET: path };
    m1.start();
    await systemd.waitForOutput(/waiting for m2, m3/);
    m2.start();
    await systemd.waitForOutput(/READY=1/);
    m3.start();
    await systemd.waitForOutput(/STATUS= from/);
    // Later, m2 closes its port for a moment, and the status may name it too.
    expect(systemd.output.match(/(?<=received ).*(?= from)/g).slice(0, 2)).toEqual([
      "STATUS=waiting for m2, m3 to bootstrap the cluster",
      "READY=1 STATUS=waiting for m3 to bootstrap the cluster",
    ]);
    await cluster.stop();
  });
});

test("a member that cannot tell systemd that it is ready says how to change the unit", async () => {
  const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
  const [member] = cluster.members as [ServerMember];
  member.env = { ...member.env, NOTIFY_SOCKET: join(scope.dir("systemd"), "missing") };
  cluster.startAll();
  await member.process.waitForOutput(/if the unit has Type=notify, change it to Type=exec/);
  await cluster.stop();
});
