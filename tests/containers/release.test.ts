/** Builds a release, and installs its Debian package and its archive under real systemd, with the commands of the manual. */
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { declaredPackages } from "../../scripts/packing/libraries.ts";
import { blocksOf, documentedSettings, read } from "../e2e/support/machines.ts";
import { scopeOfTest } from "../library/support.ts";
import { copyRepository, downloadNode, run as runHere } from "../packages/install.ts";
import { buildRelease, hasRelease, previousRelease } from "../releases/program.ts";
import { realBinary, repositoryRoot, Scope } from "../support/index.ts";
import { allowsContainers } from "./host.ts";
import {
  bootSystemd,
  failsToStart,
  follows,
  forOneMember,
  logs,
  member,
  restart,
  serves,
  waits,
  write,
} from "./systemd.ts";

const canRun =
  allowsContainers && ["podman", "systemctl", "apt", "helm"].every((name) => realBinary(name) !== undefined);
const timeout = 900_000;
const scope = new Scope();
const { version } = JSON.parse(readFileSync(join(repositoryRoot, "package.json"), "utf8"));
const image = "registry.example.com:5000/team/quorate";
let files = "";
let commit = "";

/** Boots a machine without Quorate, which has the files of the release in the working directory. */
async function newMachine(prepare = "") {
  const { shell, reboot } = await bootSystemd(
    scopeOfTest(),
    `
    mkdir -p etc/apt/apt.conf.d etc/apt/preferences.d var/lib/dpkg var/lib/apt/lists var/cache/apt/archives/partial var/log/apt
    echo 'APT::Get::Assume-Yes "true";' > etc/apt/apt.conf; cp /etc/login.defs etc
    dpkg -s ${declaredPackages.join(" ")} | grep -E '^(Package|Status|Version|Architecture|Maintainer|Description|$)' > var/lib/dpkg/status
    ln '${files}'/* root; ${prepare}`,
  );
  await shell("ip address add 10.0.0.1/32 dev lo");
  const run = (...lines: string[]): Promise<string> =>
    shell(forOneMember(["cd /root; export ETCDCTL_COMMAND_TIMEOUT=1m ETCDCTL_DIAL_TIMEOUT=1m", ...lines]));
  return { run, reboot };
}

const [install] = blocksOf("install.md", "On Debian and Ubuntu");
const [installArchive] = blocksOf("install.md", "On servers without Node");
const [bootstrap, addUser, health] = blocksOf("systemd.md", "Bootstrap the cluster");
const variables = bootstrap.match(/^export .*/gm).join("\n");
const setUp = [
  "quorateutl cluster-key new cluster.pem",
  member(documentedSettings("systemd.md")),
  blocksOf("systemd.md", "Prepare the machines")[0],
  logs("quorate", waits),
  bootstrap,
  addUser,
  health,
  blocksOf("systemd.md", "Keep the variables")[0],
  "quoratectl put k v",
];
const pids = "systemctl show -P MainPID quorate quorate-backup";
const commandLine = "cat /proc/$(systemctl show -P MainPID quorate)/cmdline";

/** Installs a later package whose late bundle would break a member of this build. */
const upgrade = (number) => `
  rm -rf next; dpkg-deb -R quorate_*_amd64.deb next
  sed -i 's/^Version: .*/Version: 99.${number}/' next/DEBIAN/control
  sed -i -E 's/${version}-[0-9a-f]{12}/99.${number}/' next/DEBIAN/p* next/usr/bin/*
  echo 'throw new Error("another build")' > next/usr/lib/quorate/package/dist/password-thread.cjs
  dpkg-deb -Znone -b next next.deb; apt install ./next.deb`;

/** Packs Debian's etcd again from its installed files, with its unit and its scripts. */
const packEtcd = `
  mkdir -p ~/etcd/DEBIAN
  cp --parents /usr/bin/etcd /lib/systemd/system/etcd.service /etc/default/etcd /etc/init.d/etcd ~/etcd
  for name in postinst prerm postrm conffiles; do cp /var/lib/dpkg/info/etcd-server.$name ~/etcd/DEBIAN/$name; done
  dpkg-query -W -f 'Package: etcd-server\\nVersion: \${Version}\\nArchitecture: \${Architecture}\\n' etcd-server > ~/etcd/DEBIAN/control
  dpkg-deb -Znone -b ~/etcd root/etcd.deb`;

const [edit, restartEtcd] = blocksOf("migrate.md", "Keep etcd's unit");
const keepUnit = [
  write("typed", /```ini\n(.*?)```/s.exec(read("migrate.md"))[1]),
  // The command needs a terminal.
  `SYSTEMD_EDITOR='cp /root/typed' script -qec '${edit}' /dev/null`,
  restartEtcd,
];
const moveUnit = blocksOf("migrate.md", "Move to Quorate's unit");

describe.skipIf(!canRun)("a release", { timeout }, () => {
  afterAll(() => scope.close(), timeout);
  beforeAll(async () => {
    const clone = await copyRepository(scope);
    files = scope.dir("release");
    commit = (await runHere(clone, "git", "rev-parse", "HEAD")).slice(0, 12);
    await runHere(clone, "npm", "run", "release", "--", files, "--image", image);
  }, timeout);

  test("a release has checksums, a chart with its image, a Node for each processor, and a bill that names it", async () => {
    const checked = await runHere(files, "sha256sum", "-c", "SHA256SUMS");
    expect(checked.replaceAll(": OK", "")).toBe(await runHere(files, "sh", "-c", "LC_ALL=C ls quorate*"));
    for (const name of ["quorate", "quorate-client"]) expect(checked).toContain(`${name}-${version}.tgz`);
    const chart = await runHere(files, realBinary("helm"), "template", `quorate-chart-${version}.tgz`);
    expect(new Set(chart.match(/(?<= image: "?)[^"\s]+/g))).toEqual(new Set([`${image}:${version}`]));
    const tree = scope.dir();
    for (const [architecture, elfMachine] of [
      ["arm64", 183],
      ["amd64", 62],
    ]) {
      await runHere(files, "dpkg-deb", "-x", `quorate_${version}_${architecture}.deb`, tree);
      expect(readFileSync(join(tree, "usr/lib/quorate/package/node")).readUInt16LE(18)).toBe(elfMachine);
    }
    const versionOf = (command) => runHere(tree, join(tree, "usr/bin", command), "--version");
    for (const command of ["quorate", "quoratectl", "quorateutl"])
      expect(await versionOf(command)).toContain(`Git SHA: ${commit}\n`);
    const { components } = JSON.parse(readFileSync(join(files, `quorate-${version}.cdx.json`), "utf8"));
    const bundled = Object.fromEntries(components.map((one) => [one.name, one.version]));
    expect(await versionOf("quorate")).toContain(`(Node v${bundled.node})`);
    expect(Object.keys(bundled)).toEqual(
      expect.arrayContaining(["bcryptjs", "age-encryption", "preact", "jsonc-parser"]),
    );
    expect(bundled).not.toHaveProperty("vitest");
  });

  test("the package starts nothing, runs the guides, leaves a running member alone, and keeps all data in a purge", async () => {
    const { run } = await newMachine();
    await run(install);
    expect(await run("zcat /usr/share/doc/quorate/changelog.gz")).toContain(`\n## ${version}`);
    expect(documentedSettings("systemd.md")).toContain(await run("grep ^ETCD_DATA_DIR= /etc/quorate/member.env"));
    expect(await run(pids, "systemctl is-enabled quorate quorate-backup || true")).toBe("0\n\n0\ndisabled\ndisabled\n");
    expect(await run("bash -c '. /usr/share/bash-completion/completions/quoratectl; complete -p'")).toContain(
      "quoratectl",
    );
    await run(failsToStart("failed to verify flags"), "systemctl stop quorate");
    expect(await run("ls -A /var/lib/quorate")).toBe("");

    const [target, settings, issue, start, check] = blocksOf("backup.md", "Run the agent");
    await run(...setUp, target, write("/etc/quorate/backup.env", settings), issue);
    await expect(run(check)).rejects.toThrow("ended with 1");
    await run(start, logs("quorate-backup", follows));
    expect(await run(variables, check)).toContain("the cluster had the same keys");

    const before = await run(pids);
    await run("dpkg -i quorate_*_amd64.deb");
    for (const number of [1, 2]) expect(await run(upgrade(number))).toContain("run: systemctl restart quorate");
    await run(variables, "quoratectl user add first:password", check);
    expect(await run(pids)).toBe(before);
    expect(await run(restart("quorate", serves), restart("quorate-backup", follows), commandLine)).toContain(
      "builds/99.2/",
    );
    await run(upgrade(3));
    expect(await run("ls /usr/lib/quorate/builds")).toBe("99.2\n99.3\n");

    const kept =
      "find /etc/quorate /var/lib/quorate /var/backups/quorate -type f -exec sha256sum {} + | sort; id quorate";
    await run("apt remove quorate");
    expect(await run("pgrep -u quorate || true")).toBe("");
    const sums = await run(kept);
    await run("apt purge quorate; test ! -e /usr/lib/quorate");
    expect(await run(kept, "find /etc/systemd -xtype l")).toBe(sums);
    await run(install, restart("quorate", serves), restart("quorate-backup", follows), check);
    expect(await run(variables, "quoratectl get k")).toBe("k\nv\n");
  });

  test("the block for the archive sets up a machine, and keeps its settings in a second run", async () => {
    const { run } = await newMachine();
    await run(installArchive, ...setUp);
    await run(installArchive, restart("quorate", serves));
    expect(await run("cd /; bash --login -c 'quoratectl get k'")).toBe("k\nv\n");
    expect(await run(variables, "quoratectl get k")).toBe("k\nv\n");
  });

  test.skipIf(realBinary("etcd-3.4") === undefined).each([
    ["keeps etcd's unit", keepUnit, "etcd"],
    ["moves to Quorate's unit", moveUnit, "quorate"],
    ["keeps etcd's unit first and moves later", [...keepUnit, ...moveUnit], "quorate"],
  ])("a migration from Debian's etcd that %s survives an update of etcd and a reboot", async (_, steps, unit) => {
    const { run, reboot } = await newMachine(packEtcd);
    const url = "http://127.0.0.1:4001";
    const endpoints = `export ETCDCTL_ENDPOINTS=${url}`;
    await run(
      "dpkg -i etcd.deb; systemctl is-enabled etcd",
      `printf '%s="${url}"\\n' ETCD_LISTEN_CLIENT_URLS ETCD_ADVERTISE_CLIENT_URLS >> /etc/default/etcd`,
      "systemctl restart etcd",
    );
    const members = await run(endpoints, "etcdctl put a before > /dev/null; etcdctl member list");
    await run(endpoints, install, ...steps, "etcdctl put b after", "dpkg -i etcd.deb");
    // The unit of a client may ask for etcd.
    await run("echo Wants=etcd.service >> /etc/systemd/system/multi-user.target; touch /run/first-boot");
    await reboot();
    await run("test ! -e /run/first-boot", endpoints, "quoratectl member status --wait 2m");
    expect(await run(endpoints, "etcdctl get a c; etcdctl member list")).toBe(`a\nbefore\nb\nafter\n${members}`);
    expect(await run("ls /etc/systemd/system/multi-user.target.wants")).toBe(`${unit}.service\n`);
    expect(await run(commandLine.replace("quorate", unit))).toContain("/lib/quorate/builds/");
    expect(await run("pgrep -x etcd || true; find /var/lib -name db -printf '%u\\n'")).toBe(`${unit}\n`);
  });

  test.skipIf(!hasRelease(previousRelease))(
    "the package takes over a machine with the archive of the previous release, and keeps an edited unit",
    async () => {
      const old = join(await buildRelease(scope, previousRelease), "../../../..");
      const outfile = join(old, "archive.mjs");
      mkdirSync(join(old, "docs"));
      await build({
        entryPoints: [join(old, "scripts/packing/archive.ts")],
        outfile,
        bundle: true,
        platform: "node",
        format: "esm",
      });
      await runHere(old, join(await downloadNode(scope), "bin/node"), outfile, old);
      const guide = await runHere(repositoryRoot, "git", "show", `${previousRelease}:docs/install.md`);
      const { run } = await newMachine(`mv '${old}/dist' root/old`);
      await run(
        `(cd old; ${/## On servers without Node.*?```sh\n(.*?)```/s.exec(guide)[1]})`,
        "echo '# edited' >> /etc/systemd/system/quorate-backup.service; systemctl enable quorate-backup",
        // The previous release lacks this command.
        ...setUp.map((block) => block.replace(/^quorate check\n/m, "")),
      );
      const before = await run(pids, "cat /etc/quorate/member.env");
      expect((await run(install)).match(/Warning: \S+/g)).toEqual([
        "Warning: /etc/systemd/system/quorate-backup.service",
      ]);
      expect(await run(pids, "cat /etc/quorate/member.env")).toBe(before);
      expect(await run("quoratectl --version")).toContain(commit);
      expect(await run("quorate check; systemctl show -P Environment quorate")).toMatch(/^OK(?![^]*PLAIN_JOURNAL)/m);
      const [dropCopy] = blocksOf("reference/releases.md", "From the archive to the Debian package");
      await run(dropCopy.replaceAll("quorate", "quorate-backup"));
      expect(await run("realpath -e /etc/systemd/system/multi-user.target.wants/*")).toMatch(/^(\/usr\/lib\/.*\n){2}$/);
      expect(await run(restart("quorate", serves), commandLine)).toContain("/lib/quorate/builds/");
      expect(await run("rm -r /opt/quorate-*", variables, "quoratectl get k")).toBe("k\nv\n");

      await run("apt purge quorate", installArchive, restart("quorate", serves));
      expect(await run(variables, "quoratectl get k")).toBe("k\nv\n");
    },
  );
});
