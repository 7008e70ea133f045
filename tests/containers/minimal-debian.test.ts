/** The package and the archive in a root that has only Debian's essential packages, and then the declared ones. */
import { readdirSync } from "node:fs";
import { dirname } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { blocksOf } from "../e2e/support/machines.ts";
import { scopeOfTest } from "../library/support.ts";
import { type Outcome, repositoryRoot, runProgram, Scope } from "../support/index.ts";
import { type Built, buildPackage, canBootDebian, minimalRoot } from "./debian-root.ts";
import { Host } from "./host.ts";
import { until } from "./systemd.ts";

const timeout = 900_000;
const scope = new Scope();
let built: Built;

/** Returns a shell in a new root, which has the package and the archive in its working directory. */
async function newRoot(): Promise<(...lines: string[]) => Promise<Outcome>> {
  const root = await minimalRoot([], built.dependencies);
  const host = await Host.start(scopeOfTest());
  await host.run(`mkdir ~/root; tar -xf '${root}' -C ~/root --exclude='./dev/*'; cp '${built.folder}'/* ~/root/root`);
  const shell = 'podman run --rm --network=none --workdir=/root --rootfs ~/root sh -ec "$(cat)"';
  return (...lines) => host.try(shell, lines.join("\n"));
}

const installDeclared = "dpkg -i /srv/debian/*.deb > /dev/null";
const putAndGet = [
  "quorate --data-dir /tmp/data 2> /tmp/log &",
  `${until("quoratectl put k v")} > /dev/null 2>&1`,
  "quoratectl get k",
  "quoratectl snapshot save /tmp/copy.db > /dev/null 2>&1; quorateutl snapshot status /tmp/copy.db > /dev/null",
  // No line of the log may ask for a program that is missing.
  "! grep -i flock /tmp/log",
];
const override = "/etc/needrestart/conf.d/quorate.conf";
const served = { code: 0, stdout: "k\nv\n" };

describe.skipIf(!canBootDebian)("a root with only Debian's essential packages", { timeout }, () => {
  afterAll(() => scope.close(), timeout);
  beforeAll(async () => {
    built = await buildPackage(scope);
  }, timeout);

  test("the package is refused without its dependencies, and with only these a member serves", async () => {
    const shell = await newRoot();
    const install = "dpkg -i quorate_*.deb > /dev/null";
    expect(await shell(install)).toMatchObject({ code: 1, stderr: expect.stringContaining("depends on libatomic1") });
    expect(await shell(installDeclared, install, ...putAndGet)).toMatchObject(served);
  });

  test("the package takes its override for needrestart with it, and keeps that of an operator", async () => {
    const shell = await newRoot();
    const [install, purge] = ["dpkg -i quorate_*.deb > /dev/null", "dpkg --purge quorate > /dev/null"];
    const shipped = [installDeclared, install, `test -s ${override}`, purge, "test ! -e /etc/needrestart"];
    expect(await shell(...shipped)).toMatchObject({ code: 0 });
    const own = [`mkdir -p ${dirname(override)}; echo '# mine' > ${override}`, install, purge, `cat ${override}`];
    expect(await shell(...own)).toMatchObject({ code: 0, stdout: "# mine\n" });
  });

  test("no package is written for a program that needs an undeclared library", async () => {
    const folder = scope.dir();
    const node = { executable: "/usr/bin/dpkg-deb", licence: "LICENSE", system: "linux-x64", version: "26.15.1" };
    const program = `
      import { writeDebianPackage } from "./scripts/packing/debian.ts";
      import { writeArchive } from "./scripts/packing/server-files.ts";
      const [folder] = process.argv.slice(1);
      writeDebianPackage(process.cwd(), writeArchive(process.cwd(), ${JSON.stringify(node)}, folder), "amd64");`;
    expect(await runProgram(process.execPath, ["-e", program, folder], { cwd: repositoryRoot })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^node for amd64 needs .*libz\.so\.1.*, which the release does not declare/),
    });
    expect(readdirSync(folder).filter((name) => name.endsWith(".deb"))).toEqual([]);
  });

  test("the block for the archive names a missing library before it links a command, and works with the declared ones", async () => {
    const shell = await newRoot();
    const [install] = blocksOf("install.md", "On servers without Node");
    expect(await shell(install)).toMatchObject({ code: 127, stderr: expect.stringContaining("libatomic.so.1") });
    expect(await shell("ls /usr/local/bin")).toMatchObject({ code: 0, stdout: "" });
    expect(await shell(installDeclared, `{ ${install} } > /dev/null`, ...putAndGet)).toMatchObject(served);
    expect(await shell(`cmp /opt/quorate-*/deploy/needrestart.conf ${override}`)).toMatchObject({ code: 0 });
  });
});
