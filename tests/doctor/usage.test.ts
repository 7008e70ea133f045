import { readdirSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@quorate/client";
import type { DatabaseUsage } from "@quorate/doctor";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ctl, ctlOk, freePort, ownBinary, realBinary, ServerCluster } from "../support/index.ts";

const value = "x".repeat(100_000);
const valuesIn = (bytes: number): number => Math.floor(bytes / value.length);

for (const program of ["quorate", "etcd-3.4", "etcd-3.7"] as const) {
  const isMissing = program !== "quorate" && realBinary(program) === undefined;
  test.skipIf(isMissing)(`usage shows what fills ${program} and its snapshot`, { timeout: 120_000 }, async () => {
    const scope = scopeOfTest();
    const flags = ["--quota-backend-bytes=4000000", "--bcrypt-cost=4"];
    const { endpoints, members } = await ServerCluster.start(scope, { program, members: 1, flags });
    const etcd = connect({ endpoints, timeoutMs: 20_000 });
    scope.defer(() => etcd.close());
    const options = { program: ownBinary("quoratectl"), endpoints, env: { TMPDIR: scope.dir() } };
    const usage = async (...args: string[]) =>
      JSON.parse(await ctlOk(["usage", "-w", "json", ...args], options)) as DatabaseUsage;
    const treeOf = ({ prefixes }: DatabaseUsage) =>
      prefixes.map((row) => [atob(row.prefix), row.keys, valuesIn(row.liveBytes), valuesIn(row.historyBytes)]);

    const keys = etcd.keyspace("");
    for (const key of ["/app/a/1", "/app/a/2", "\x1b[2J/gone"]) await keys.put(key, value);
    await keys.delete("\x1b[2J/gone");
    for (let round = 0; round < 22; round++) await keys.put("/app/b/hot", value);
    const first = await usage();
    expect(treeOf(first)).toEqual([
      ["/app/", 3, 3, 21],
      ["/app/b/", 1, 1, 21],
      ["/app/a/", 2, 2, 0],
      ["\x1b[2J/", 0, 0, 1],
    ]);
    expect(first.mostRevisions).toMatchObject([{ key: btoa("/app/b/hot"), revisions: 22 }, { revisions: 2 }]);
    const file = join(scope.dir(), "backup.db");
    await ctlOk(["snapshot", "save", file], options);
    expect((await usage(file)).prefixes).toEqual(first.prefixes);

    await etcd.client.compact({ revision: 27, physical: true });
    expect(treeOf(await usage("--prefix=/app/b"))).toEqual([["/app/b/", 1, 1, 0]]);

    await expect(async () => {
      for (let round = 0; round < 2000; round++) await keys.put(`/logs/${round}`, value);
    }).rejects.toThrow("space exceeded");
    await expect.poll(async () => (await etcd.client.status()).errors.join(), { timeout: 20_000 }).toContain("NOSPACE");
    expect((await ctl(["doctor"], options)).stdout).toContain('the largest prefix is "/logs/"');
    expect(readdirSync(options.env.TMPDIR)).toEqual([]);
    if (program !== "quorate") return;

    expect(await ctlOk(["usage", file], options)).toMatch(/^4 % +0 +0.0 KiB +97.7 KiB +\\x1b\[2J\/$/m);
    const withDead = { ...options, endpoints: [`http://127.0.0.1:${await freePort()}`, ...endpoints] };
    expect(await ctlOk(["usage"], withDead)).toContain("/logs/");
    truncateSync(file, 100_000);
    for (const args of ["user add root:secret", "user grant-role root root", "auth enable"])
      await ctlOk(args.split(" "), options);
    expect(treeOf(await usage("--user=root:secret"))[0]?.[0]).toBe("/logs/");
    for (const [args, message] of [
      [[], "user name is empty"],
      [[file], `Error: ${file}`],
      [["/no/such/prefix/"], "use --prefix"],
      [["--separator=::"], "must be one byte"],
      [[`${members[0]?.dataDir}/member/snap/db`], "a running member uses this file"],
    ] as const) {
      await expect(ctlOk(["usage", ...args], options)).rejects.toThrow(message);
    }
    expect(readdirSync(options.env.TMPDIR)).toEqual([]);
  });
}
