/** `quorate check` under real systemd. Restarts of the unit show that its verdicts are true. */
import { existsSync, readFileSync } from "node:fs";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { blocksOf } from "../e2e/support/machines.ts";
import { realBinary, Scope } from "../support/index.ts";
import { allowsContainers } from "./host.ts";
import { bootSystemd, member, restart, serves, type Shell, write } from "./systemd.ts";

const canRun = allowsContainers && ["podman", "systemctl"].every((name) => realBinary(name) !== undefined);
const debianUnit = "/lib/systemd/system/etcd.service";
const timeout = 300_000;
const scope = new Scope();
let shell: Shell;

const run = (...lines: string[]): Promise<string> => shell(lines.join("\n"));
/** Returns the output of a command, and its exit code in the last line. */
const outcomeOf = (command: string): Promise<string> => run(`${command} 2>&1 && echo exit 0 || echo exit $?`);
const dropIn = (unit: string, lines: string): string =>
  `mkdir -p /etc/systemd/system/${unit}.service.d\n${write(`/etc/systemd/system/${unit}.service.d/test.conf`, `[Service]\n${lines}`)}\nsystemctl daemon-reload`;
const settings = "ETCD_DATA_DIR=/var/lib/quorate/m1";
const passes = /^OK.*\nexit 0\n$/m;
const fails = (text: string) => expect.stringMatching(new RegExp(`${RegExp.escape(text)}.*exit 1\n$`, "s"));

describe.skipIf(!canRun)("quorate check under systemd", { timeout }, () => {
  beforeAll(async () => {
    ({ shell } = await bootSystemd(scope));
    await run("install -d -o quorate /etc/quorate/logs; mkdir -p /var/log /etc/quorate/conf.d /etc/default");
  }, timeout);
  afterEach(async () => {
    await run(
      "systemctl stop quorate; systemctl stop etcd || true; umount /var/lib/quorate || true",
      "rm -rf /var/lib/quorate /var/lib/etcd /var/*.log /etc/quorate/conf.d/* /etc/systemd/system/*.service.d",
      "systemctl daemon-reload",
    );
  }, timeout);
  afterAll(() => scope.close(), timeout);

  test.each([
    ["a folder below /etc", "/etc/quorate/logs/audit", "", "ProtectSystem=full", "ReadWritePaths=/etc/quorate/logs"],
    ["the strict drop-in", "/var/tmp/audit", "ProtectSystem=strict", "read-only", "ReadWritePaths=/var/tmp"],
    ["a folder that is missing", "/var/log/quorate/audit", "", "no such file", "LogsDirectory=quorate"],
  ])("an audit log with %s fails the check until the unit can write it", async (_, path, before, text, cure) => {
    await run(member(settings), dropIn("quorate", before), restart("quorate", serves));
    await run(member(`${settings}\nQUORATE_AUDIT_LOG=${path}`));
    expect(await outcomeOf("quorate check")).toEqual(fails(text));
    await run("if systemctl restart quorate; then exit 1; fi; systemctl stop quorate");
    await run(dropIn("quorate", `${before}\n${cure}`));
    expect(await outcomeOf("quorate check")).toMatch(passes);
    await run(restart("quorate", serves), `test -f ${path}`);
  });

  test("a full disk fails the check, and a nearly full one only warns", async () => {
    await run("mkdir /var/lib/quorate; mount -t tmpfs -o size=300m tmpfs /var/lib/quorate");
    await run(member(settings), restart("quorate", serves), "cat /dev/zero > /var/lib/quorate/filler || true");
    expect(await outcomeOf("quorate check")).toEqual(fails("a disk is full"));
    await run("truncate -s -2M /var/lib/quorate/filler");
    expect(await outcomeOf("quorate check")).toMatch(/a disk is nearly full.*exit 0\n$/s);
    await run(restart("quorate", serves), "quoratectl put k v");
  });

  test("the check reads the files of a pattern in the order of systemd, and warns of a low limit of memory", async () => {
    await run(
      member(settings),
      dropIn("quorate", "EnvironmentFile=-/etc/quorate/conf.d/*.env\nMemoryMax=150M"),
      "cd /etc/quorate/conf.d; printf '# Z\\374rich\\nETCD_NAME=last\\n' > 9.env; echo ETCD_NAME=first > 10.env",
    );
    expect(await outcomeOf("quorate check")).toMatch(/Name +last\n.*below the minimum.*exit 0\n$/s);
    await run(dropIn("quorate", "EnvironmentFile=-/etc/quorate/conf.d/*.env"));
    expect(await run(restart("quorate", serves), "quoratectl member list")).toContain(", last, ");
    await run("printf '# moved \\\\\\nETCD_NAME=next\\n' > /etc/quorate/conf.d/a.env");
    expect(await outcomeOf("quorate check")).toEqual(fails("ignores line 2 of /etc/quorate/conf.d/a.env"));
    expect(await run(restart("quorate", serves), "quoratectl member list")).toContain(", last, ");
    await run("echo ETCD_DATA_DIR=/var/lib/quorate/typo > /etc/quorate/conf.d/a.env");
    expect(await outcomeOf("quorate check")).toEqual(fails("runs from /var/lib/quorate/m1"));
  });

  test.skipIf(!existsSync(debianUnit) && process.env["CI"] !== "true")(
    "the check reads Debian's unit of etcd, before and after the migration",
    async () => {
      const [, migrate] = blocksOf("migrate.md", "Keep etcd's unit");
      await run(
        "echo etcd:x:901:901::/var/lib/etcd:/bin/sh >> /etc/passwd; echo etcd:x:901: >> /etc/group",
        "install -d -m 700 -o etcd /var/lib/etcd",
        write("/etc/systemd/system/etcd.service", readFileSync(debianUnit, "utf8")),
        write("/etc/default/etcd", 'DAEMON_ARGS="--max-wals 7"'),
        "systemctl daemon-reload; systemctl start etcd; quoratectl put k v",
      );
      const check = () => outcomeOf("quorate check --unit etcd");
      expect(await check()).toMatch(/Directory +\/var\/lib\/etcd\/default\n.*exit 0\n$/s);
      await run(dropIn("etcd", "ExecStart=\nExecStart=quorate $DAEMON_ARGS"), migrate);
      expect(await check()).toMatch(passes);

      await run(write("/etc/default/etcd", 'DAEMON_ARGS="--quota-backend-bytes 8"'));
      expect(await check()).toEqual(fails("would stop all writes"));
      await run(write("/etc/default/etcd", "ETCD_DATA_DIR=/var/lib/etcd/typo"));
      expect(await check()).toEqual(fails("runs from /var/lib/etcd/default"));
      await run(write("/etc/default/etcd", "QUORATE_AUDIT_LOG=/dev/stdout"), dropIn("etcd", "StandardOutput=journal"));
      expect(await check()).toEqual(fails("write stdout or stderr"));

      const script = 'GOMAXPROCS=$(nproc) quorate --initial-cluster-token=\\"a b\\" $ETCD_OPTS';
      await run(
        write("/etc/default/etcd", "ETCD_OPTS=--max-wals=7"),
        dropIn("etcd", `ExecStart=\nExecStart=/bin/sh -c "${script}"`),
      );
      expect(await check()).toMatch(passes);
      await run(": > /etc/default/etcd", dropIn("etcd", "ExecStart=\nExecStart=/usr/local/bin/run-etcd"));
      expect(await check()).toEqual(fails("or `--` if there are none"));
      expect(await outcomeOf("quorate check --unit etcd --")).toMatch(passes);
    },
  );
});
