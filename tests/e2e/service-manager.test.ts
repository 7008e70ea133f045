import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { afterAll, describe, test } from "vitest";
import { Program, Scope, ServerCluster, type ServerMember } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** Prints the first datagram that arrives at a unix socket, and the process that sent it, as systemd would see them. */
const receiver = `
  use IO::Socket::UNIX;
  my $socket = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $ARGV[0]) or die "$ARGV[0]: $!";
  setsockopt($socket, SOL_SOCKET, Socket::SO_PASSCRED(), 1) or die $!;
  $| = 1;
  print "listening\\n";
  my ($text, $control) = ("\\0" x 100, "\\0" x 64);
  my $vector = pack("P L!", $text, 100);
  my $message = pack("P i x![P] P L! P L! i x![P]", undef, 0, $vector, 1, $control, 64, 0);
  my $count = syscall(${process.arch === "x64" ? 47 : 212}, fileno $socket, $message, 0); # recvmsg
  print "received ", substr($text, 0, $count), " from ", (unpack("L! i i i", $control))[3], "\\n";`;

describe.skipIf(spawnSync("perl", ["-e", "1"]).status !== 0)("under systemd", () => {
  test("a unit of etcd with Type=notify learns that the member is ready, and does not stop it after 90 s", async () => {
    const socket = join(scope.dir("systemd"), "notify");
    const systemd = new Program({ name: "systemd", command: "perl", args: ["-e", receiver, socket] });
    await systemd.waitForOutput(/listening/);
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
    const [member] = cluster.members as [ServerMember];
    member.env = { ...member.env, NOTIFY_SOCKET: socket };
    cluster.startAll();
    await cluster.ready();
    // systemd ignores a message from any other process.
    await systemd.waitForOutput(new RegExp(`received READY=1 from ${member.process.pid}\n`));
    await member.process.waitForOutput(/successfully notified init daemon/);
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
