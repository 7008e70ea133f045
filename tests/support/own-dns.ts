/** Runs programs with a DNS server of the test. Each gets its own resolv.conf, in a mount namespace. */
import { spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { shellWord } from "@quorate/api";
import { DnsServer } from "@quorate/platform/testing";
import type { ServerCluster } from "./cluster.ts";
import { freePorts } from "./ports.ts";
import type { Scope } from "./scope.ts";

/** The namespace and port 53 need root on Linux. */
export const canHaveOwnDns: boolean = spawnSync("unshare", ["-m", "true"]).status === 0;

export interface OwnDns {
  readonly names: DnsServer["names"];
  /** Returns a program that runs `command` with this server. Its search domain is `test`. */
  wrap(command: string): string;
  /** Lets the members advertise peer URLs with the hosts `m1.test`, `m2.test` and so on. */
  nameMembers(cluster: ServerCluster): void;
}

export async function startOwnDns(scope: Scope, { hasDeadServerFirst = false } = {}): Promise<OwnDns> {
  // The port is fixed, so a free port number makes the address unique.
  const [number = 0] = await freePorts(1);
  const address = `127.53.${number >> 8}.${number & 255}`;
  const server = await new DnsServer().listen(address, 53);
  scope.defer(() => server.close());
  const folder = scope.dir("dns");
  const conf = join(folder, "resolv.conf");
  let first = "options timeout:30";
  if (hasDeadServerFirst) {
    const dead = createSocket("udp4").bind(53, address.replace("127.53", "127.54"));
    await once(dead, "listening");
    scope.defer(() => void dead.close());
    first = `nameserver ${dead.address().address}`;
  }
  writeFileSync(conf, `${first}\nnameserver ${address}\nsearch test\n`);
  return {
    names: server.names,
    wrap: (command) => {
      const path = join(folder, basename(command));
      const words = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', conf, command];
      writeFileSync(path, `#!/bin/sh\nexec ${words.map(shellWord).join(" ")} "$@"\n`, { mode: 0o755 });
      return path;
    },
    nameMembers: ({ members }) => {
      for (const { name, peerUrl } of members) {
        server.names.set(`${name}.test`, server.names.get(`${name}.test`) ?? { address: "127.0.0.1" });
        const { host, port } = new URL(peerUrl);
        const named = (flag: string): string =>
          flag.startsWith("--initial") ? flag.replace(host, `${name}.test:${port}`) : flag;
        for (const member of members) member.flags = member.flags.map(named);
      }
    },
  };
}
