/** Executes the commands of the runbooks that change the URLs or the credentials of members. */
import { Certificates } from "@quorate/platform/testing";
import { afterEach, describe, expect, test } from "vitest";
import { Scope } from "../support/index.ts";
import { blocksOf, canPlayMachines, forMember, Machines, names } from "./support/machines.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

/** Open connections survive a wrong URL. Only a restart of all members shows that the stored URLs work. */
async function expectAfterRestart(machines: Machines, peerUrlOfM1: string): Promise<void> {
  await Promise.all(names.map((name) => machines.process(name).kill()));
  await machines.onEach("systemctl start quorate");
  await machines.healthy();
  const list = await machines.run("quoratectl member list");
  for (const name of names) expect(list).toContain(`${name}, ${machines.translate(forMember(peerUrlOfM1, name))}, `);
  await machines.run("quoratectl put a after");
}

describe.skipIf(!canPlayMachines)("the runbooks", () => {
  test("the runbook for new addresses moves one member, and then all others at once", async () => {
    const machines = await Machines.start(scope);
    await machines.run("quoratectl put a kept");
    const [one = "", all = "", finish = ""] = blocksOf("reference/etcd-flags-repairs.md", "New addresses");
    await machines.run(one, "m3");
    await machines.healthy();
    expect(await machines.run("quoratectl member list")).toContain(machines.translate("m3, http://10.0.1.3:2380"));

    await Promise.all(names.map((name) => machines.process(name).kill()));
    await machines.onEach(all);
    await machines.run(`${/^export .*$/m.exec(finish)?.[0]}\n`);
    await machines.healthy();
    await expect.poll(() => machines.run("quoratectl member list"), { timeout: 20_000 }).not.toContain("127.0.0.");
    await machines.onEach(finish);
    await expectAfterRestart(machines, "http://10.0.1.1:2380");
    expect(await machines.run("quoratectl get a --rev=2")).toBe("a\nkept\n");
  });

  test("a cluster moves to quorate start, and then to a cluster key from OpenSSL", async () => {
    const machines = await Machines.start(scope);
    await machines.run("quoratectl put a kept");
    const [line = "", key = ""] = blocksOf("etcd-flags.md", "Move to `quorate start`");
    for (const name of names) {
      await machines.run(line, name);
      await machines.expectValue("a", "kept", [name]);
    }
    await machines.run(`${blocksOf("reference/security.md", "Make a key with another tool")[0]}mv own.pem cluster.pem`);
    await machines.onEach("systemctl stop quorate");
    await machines.onEach(key);
    expect(await machines.run(blocksOf("systemd.md", "Bootstrap the cluster")[0] ?? "")).toContain("exists already");
    await machines.expectValue("a", "kept");
    await expect.poll(() => machines.run("quoratectl member list"), { timeout: 20_000 }).not.toContain("http:");
  });

  test("the manual turns authentication on, and the runbook replaces a lost password of root", async () => {
    const machines = await Machines.start(scope);
    const [users = ""] = blocksOf("security.md", "Users and roles");
    const typing = (password: string, block: string): string =>
      block.replaceAll(/^.*( user (add|passwd) |--user ).*$/gm, `$& <<EOF\n${password}\n${password}\nEOF`);
    await machines.run(typing("lost", users));
    for (const block of blocksOf("reference/security.md", "A lost password without a cluster key"))
      await machines.run(typing("found", block));
    expect((await machines.attempt("quoratectl --user root:lost user list")).stderr).toContain("authentication failed");
    await machines.run("export ETCDCTL_USER=root:found\n");
    await machines.expectValue("app/greeting", "hello");
  });

  test("the runbook for TLS moves clients and members to https, and the cluster serves after each step", async () => {
    const machines = await Machines.start(scope);
    const certificates = new Certificates();
    scope.defer(() => certificates.remove());
    certificates.createCa("ca");
    certificates.createCa("peer-ca");
    certificates.certificate("admin");
    for (const name of names) {
      // On one machine, all connections come from 127.0.0.1.
      const holder = { commonName: name, names: `IP:127.0.0.${name.slice(1)},IP:127.0.0.1` };
      certificates.certificate("member", holder);
      certificates.certificate("peer", { ...holder, ca: "peer-ca" });
      await machines.run(`cd '${certificates.folder}'\ncp *.pem member.key peer.key admin.key /etc/quorate`, name);
    }
    const round = async (block: string): Promise<void> => {
      for (const name of names) {
        await machines.onEach(block, [name]);
        await machines.healthy();
        await machines.run(`quoratectl put a ${name}`);
      }
    };

    const [certify = "", clients = "", members = ""] = blocksOf("certificates.md");
    await round(certify);
    await machines.run(clients);
    await round(members);
    await expectAfterRestart(machines, "https://10.0.0.1:2380");
    const asClient =
      "--peer-cert-file $ETCDCTL_CERT --peer-key-file $ETCDCTL_KEY --peer-trusted-ca-file /etc/quorate/peer-ca.pem";
    const refused = await machines.attempt(`quorate recover --peers https://10.0.0.1:2380 --timeout 2s ${asClient}`);
    expect(refused.stderr).toContain("no answer from");
    const plain = machines.translate("http://10.0.0.1:2379/version");
    expect(
      await fetch(plain, { signal: AbortSignal.timeout(5_000) }).then(
        ({ ok }) => ok,
        () => false,
      ),
    ).toBe(false);
  });
});
