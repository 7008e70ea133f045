/** Builds a release, and installs its Debian package and its archive under real systemd, with the commands of the manual. */
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { blocksOf, documentedSettings } from "../e2e/support/machines.ts";
import { scopeOfTest } from "../library/support.ts";
import { copyRepository, run as runHere } from "../packages/install.ts";
import { buildRelease, hasRelease } from "../releases/program.ts";
import { realBinary, repositoryRoot, Scope } from "../support/index.ts";
import { allowsContainers } from "./host.ts";
import { bootSystemd, follows, forOneMember, logs, member, restart, serves, waits, write } from "./systemd.ts";

const canRun =
  allowsContainers && ["podman", "systemctl", "apt", "helm"].every((name) => realBinary(name) !== undefined);
const timeout = 900_000;
const scope = new Scope();
const lastWithoutPackage = "52c47564";
const { version } = JSON.parse(readFileSync(join(repositoryRoot, "package.json"), "utf8"));
const image = "registry.example.com:5000/team/quorate";
let files = "";
let commit = "";

/** Boots a machine without Quorate, which has the files of the release in the working directory. */
async function newMachine(prepare = "") {
  const shell = await bootSystemd(
    scopeOfTest(),
    `
    mkdir -p etc/apt/apt.conf.d etc/apt/preferences.d var/lib/dpkg var/lib/apt/lists var/cache/apt/archives/partial var/log/apt
    echo 'APT::Get::Assume-Yes "true";' > etc/apt/apt.conf; cp /etc/login.defs etc
    dpkg -s libc6 libgcc-s1 libstdc++6 passwd | grep -E '^(Package|Status|Version|Architecture|Maintainer|Description|$)' > var/lib/dpkg/status
    ln '${files}'/* root; ${prepare}`,
  );
  await shell("ip address add 10.0.0.1/32 dev lo");
  return (...lines) =>
    shell(forOneMember(["cd /root; export ETCDCTL_COMMAND_TIMEOUT=1m ETCDCTL_DIAL_TIMEOUT=1m", ...lines]));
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
    const run = await newMachine();
    await run(install);
    expect(await run(pids, "systemctl is-enabled quorate quorate-backup || true")).toBe("0\n\n0\ndisabled\ndisabled\n");
    expect(await run("bash -c '. /usr/share/bash-completion/completions/quoratectl; complete -p'")).toContain(
      "quoratectl",
    );
    await run(restart("quorate", "failed to verify flags"), "systemctl stop quorate");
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
    const run = await newMachine();
    await run(installArchive, ...setUp);
    await run(installArchive, restart("quorate", serves));
    expect(await run(variables, "quoratectl get k")).toBe("k\nv\n");
  });

  test.skipIf(!hasRelease(lastWithoutPackage))(
    "the package takes over a machine with the archive of 0.4.0, and keeps an edited unit",
    async () => {
      const old = join(await buildRelease(scope, lastWithoutPackage), "../../../..");
      const outfile = join(old, "archive.mjs");
      mkdirSync(join(old, "docs"));
      await build({
        entryPoints: [join(old, "scripts/packing/archive.ts")],
        outfile,
        bundle: true,
        platform: "node",
        format: "esm",
      });
      await runHere(old, process.execPath, outfile, old);
      const guide = await runHere(repositoryRoot, "git", "show", `${lastWithoutPackage}:docs/install.md`);
      const run = await newMachine(`mv '${old}/dist' root/old`);
      await run(
        `(cd old; ${/```sh\n(.*?)```/s.exec(guide)[1]})`,
        "useradd quorate; mkdir /etc/quorate; cp /opt/quorate-0.4.0/deploy/*.service /etc/systemd/system",
        "echo '# edited' >> /etc/systemd/system/quorate-backup.service; systemctl enable quorate-backup",
        ...setUp,
      );
      const before = await run(pids, "cat /etc/quorate/member.env");
      expect((await run(install)).match(/Warning: \S+/g)).toEqual([
        "Warning: /etc/systemd/system/quorate-backup.service",
      ]);
      expect(await run(pids, "cat /etc/quorate/member.env")).toBe(before);
      expect(await run("quoratectl --version")).toContain(commit);
      const [dropCopy] = blocksOf("upgrade.md", "From the archive to the Debian package");
      await run(dropCopy.replaceAll("quorate", "quorate-backup"));
      expect(await run("realpath -e /etc/systemd/system/multi-user.target.wants/*")).toMatch(/^(\/usr\/lib\/.*\n){2}$/);
      expect(await run(restart("quorate", serves), commandLine)).toContain("/lib/quorate/builds/");
      expect(await run("rm -r /opt/quorate-0.4.0", variables, "quoratectl get k")).toBe("k\nv\n");

      await run("apt purge quorate", installArchive, restart("quorate", serves));
      expect(await run(variables, "quoratectl get k")).toBe("k\nv\n");
    },
  );
});
