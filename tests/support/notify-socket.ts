import { join } from "node:path";
import type { Program } from "./program.ts";
import type { Scope } from "./scope.ts";

/** Prints each datagram that arrives at a unix socket in one line, with the process that sent it. */
const receiver = `
  use IO::Socket::UNIX;
  my $socket = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $ARGV[0] =~ s/^\\@/\\0/r) or die "$ARGV[0]: $!";
  setsockopt($socket, SOL_SOCKET, Socket::SO_PASSCRED(), 1) or die $!;
  $| = 1;
  print "listening\\n";
  for (;;) {
    my ($text, $control) = ("\\0" x 1000, "\\0" x 64);
    my $vector = pack("P L!", $text, 1000);
    my $message = pack("P i x![P] P L! P L! i x![P]", undef, 0, $vector, 1, $control, 64, 0);
    my $count = syscall(${process.arch === "x64" ? 47 : 212}, fileno $socket, $message, 0); # recvmsg
    print "received ", substr($text, 0, $count) =~ tr/\\n/ /r, " from ", (unpack("L! i i i", $control))[3], "\\n";
  }`;

/** Listens as systemd does for a unit with `Type=notify`. `path` is the value for NOTIFY_SOCKET. Needs Perl and Linux. */
export async function openNotifySocket(
  scope: Scope,
  path: string = join(scope.dir("systemd"), "notify"),
): Promise<{ readonly path: string; readonly systemd: Program }> {
  const systemd = scope.spawn({ name: "systemd", command: "perl", args: ["-e", receiver, path] });
  await systemd.waitForOutput(/listening/);
  return { path, systemd };
}
