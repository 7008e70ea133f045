/** Follows docs/upgrade.md from 0.2.0 and 0.3.0, with a key, users, a spare, a backup agent and a client that writes. */
import { dirname, join } from "node:path";
import { connect } from "@quorate/client";
import { expect, test } from "vitest";
import { canPlayMachines, Machines, names } from "../e2e/support/machines.ts";
import { ownBinary, pause, scaled, Scope, waitFor } from "../support/index.ts";
import { buildRelease, hasRelease } from "./program.ts";

const releases = ["b8a1d962", "911ef1ac"];
const all = [...names, "m4"];
const patient = { timeoutMs: 120_000, intervalMs: 200 };

test.skipIf(!canPlayMachines || !releases.every(hasRelease)).for(releases)(
  "a secured cluster of %s is upgraded under load, and the backups of both releases restore its writes and users",
  { timeout: 600_000 },
  async (release, { onTestFinished }) => {
    const scope = new Scope();
    onTestFinished(() => scope.close());
    const old = await buildRelease(scope, release);
    const [oldCtl, oldUtl] = ["quoratectl.mjs", "quorateutl.mjs"].map((name) => join(dirname(old), name));
    const machines = await Machines.found(scope, 1000, old);
    machines.programs.set("m4", old);
    await machines.add("m4");
    await machines.healthy(names, ["m4"]);
    const folder = scope.dir("upgrade");
    const target = machines.translate("/var/backups/quorate");
    await machines.run(`
      for user in root app; do
        ${oldUtl} cluster-key issue cluster.pem --user $user --out ${folder}/$user
        ${oldCtl} user add $user --no-password; ${oldCtl} role add $user; ${oldCtl} user grant-role $user $user
      done
      ${oldCtl} role grant-permission app --prefix readwrite app/; ${oldCtl} auth enable`);
    await machines.run(`export ETCDCTL_CREDENTIALS=${folder}/root\n`);
    const endpoints = all.map((name) => machines.translate(`10.0.0.${name.slice(1)}:2379`));
    const args = [
      "backup",
      "run",
      target,
      `--endpoints=${endpoints.slice(0, 3).join()}`,
      `--credentials=${folder}/root`,
    ];
    const oldAgent = scope.spawn({ name: "old agent", command: oldCtl, args });
    const asApp = (some) => connect({ endpoints: some, credentials: join(folder, "app") });

    async function expectWrites(keys, some) {
      for (const endpoint of some) {
        const reader = asApp([endpoint]);
        try {
          const copy = reader.keyspace("app/").follow();
          await copy.ready;
          expect(keys.filter((key) => !copy.current.has(key))).toEqual([]);
          await expect(reader.keyspace("").get("other")).rejects.toMatchObject({ code: "permissionDenied" });
        } finally {
          await reader.close();
        }
      }
    }

    const app = asApp(endpoints.slice(0, 3));
    const written = [];
    const done = new AbortController();
    const writers = Array.from({ length: scaled(1, 8) }, async (_, writer) => {
      for (let count = 0; !done.signal.aborted; count++, await pause(scaled(100, 5))) {
        const key = `${writer}/${count}`;
        if (
          await app
            .keyspace("app/")
            .put(key, "v")
            .catch(() => false)
        )
          written.push(key);
      }
    });
    const moreWrites = (count = written.length) => waitFor("writes", () => written.length > count + 20, patient);
    const verify = () =>
      waitFor("a complete backup", () => machines.run(`quoratectl backup verify ${target}`), patient);
    const members = await machines.run("quoratectl member list");
    let inOldBackup = [];
    let agent = oldAgent;
    try {
      for (const name of all) {
        await moreWrites();
        machines.programs.delete(name);
        await machines.run("systemctl restart quorate", name);
        await machines.process(name).waitForOutput(/ready to serve/, patient.timeoutMs);
        // Since 0.3.0, a voter that stops hands its vote to the spare.
        const spare = release === "b8a1d962" ? "m4" : name;
        await machines.healthy(
          all.filter((one) => one !== spare),
          [spare],
        );
      }
      inOldBackup = [...written];
      await verify();
      await oldAgent.stop();
      await machines.run(`cp -r ${target} old-backup`);
      agent = scope.spawn({ name: "agent", command: ownBinary("quoratectl"), args });
      await moreWrites();
    } finally {
      done.abort();
      await Promise.all(writers);
      await app.close();
    }
    expect(await machines.run("quoratectl member list")).toBe(members);
    await expectWrites(written, endpoints);
    expect(await verify()).not.toMatch(/warning/i);
    await agent.stop();

    for (const [source, keys] of [
      ["old-backup", inOldBackup],
      [target, written],
    ] as const) {
      await machines.onEach("systemctl stop quorate\nrm -r /var/lib/quorate/*", source === target ? names : all);
      await machines.onEach("systemctl start quorate");
      await machines.run(`quorate init --from ${source} --timeout 1m`);
      await expectWrites(keys, endpoints.slice(0, 3));
    }
  },
);
