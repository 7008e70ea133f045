/** Follows docs/upgrade.md with an aged store, a key, users, a spare, a backup agent and a client that writes. */
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { decodeKeyValue } from "@quorate/api";
import { generateX25519Identity, identityToRecipient } from "@quorate/backup/testing";
import { connect } from "@quorate/client";
import { expect, test } from "vitest";
import { Operator } from "../backup/support.ts";
import { canPlayMachines, Machines, names } from "../e2e/support/machines.ts";
import { scopeOfTest } from "../library/support.ts";
import { ageStore } from "../support/aging.ts";
import { ownBinary, pause, runProgram, scaled, waitFor } from "../support/index.ts";
import { buildRelease, hasRelease, previousRelease } from "./program.ts";

const all = [...names, "m4"];
const patient = { timeoutMs: 120_000, intervalMs: 200 };
const longLife = scaled({ rewrites: 3000, shortLivedKeys: 1000 }, { rewrites: 200_000, shortLivedKeys: 100_000 });
const shortLife = { rewrites: 100, shortLivedKeys: 100 };

/** The writes may be repeated, because they can time out on a busy machine. */
function age(client, life) {
  const repeated =
    (method) =>
    (...args) =>
      waitFor(`a ${method}`, () => client[method](...args), patient);
  return ageStore({ put: repeated("put"), txn: repeated("txn") }, life);
}

/** Returns the revision, and a line for each key. */
async function stateOf(client) {
  const { header, kvs } = await client.range(
    { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) },
    { timeoutMs: patient.timeoutMs },
  );
  const rows = kvs
    .map(decodeKeyValue)
    .map(({ key, value, createRevision, modRevision, version }) =>
      [Buffer.from(key), createRevision, modRevision, version, createHash("sha256").update(value).digest("hex")].join(
        " ",
      ),
    );
  return { revision: header.revision, rows };
}

/** Writes new keys until `stop`. `written` has the acknowledged ones. */
function startWriters(keyspace) {
  const written = [];
  const done = new AbortController();
  const writers = Array.from({ length: scaled(1, 8) }, async (_, writer) => {
    for (let count = 0; !done.signal.aborted; count++, await pause(scaled(100, 50))) {
      const key = `${writer}/${count}`;
      if (await keyspace.put(key, "v").catch(() => false)) written.push(key);
    }
  });
  const moreWrites = (count = written.length) => waitFor("writes", () => written.length > count + 20, patient);
  const stop = async () => {
    done.abort();
    await Promise.all(writers);
  };
  return { written, moreWrites, stop };
}

/** Restarts each member with today's program, and the leader last. */
async function upgradeMembers(machines, client, moreWrites) {
  for (let left = all; left.length > 0;) {
    await moreWrites();
    const { leader, members } = await client.clusterStatus();
    const leaderName = members.find(({ id }) => id === leader)?.name;
    const name = left.find((one) => one !== leaderName) ?? leaderName;
    left = left.filter((one) => one !== name);
    machines.programs.delete(name);
    await machines.run("systemctl restart quorate", name);
    await machines.process(name).waitForOutput(/ready to serve/, patient.timeoutMs);
    // A voter that stops hands its vote to the spare.
    await machines.healthy(
      all.filter((one) => one !== name),
      [name],
    );
    await waitFor("healthy endpoints", () => machines.run("quoratectl endpoint health 2>&1"), patient);
  }
}

async function upgrade() {
  const scope = scopeOfTest();
  const old = await buildRelease(scope, previousRelease);
  const [oldCtl, oldUtl] = ["quoratectl.mjs", "quorateutl.mjs"].map((name) => join(dirname(old), name));
  const rpc = await Machines.found(scope, 1000, old);
  rpc.programs.set("m4", old);
  await rpc.add("m4");
  await rpc.healthy(names, ["m4"]);
  const folder = scope.dir("upgrade");
  await rpc.run(`
    for user in root app; do
      ${oldUtl} cluster-key issue cluster.pem --user $user --out ${folder}/$user
      ${oldCtl} user add $user --no-password; ${oldCtl} role add $user; ${oldCtl} user grant-role $user $user
    done
    ${oldCtl} role grant-permission app --prefix readwrite app/; ${oldCtl} auth enable`);
  await rpc.run(`export ETCDCTL_CREDENTIALS=${folder}/root\n`);
  const endpoints = all.map((name) => rpc.translate(`10.0.0.${name.slice(1)}:2379`));
  const firstThree = endpoints.slice(0, 3);

  function connectAs(user, options = { endpoints: firstThree }) {
    const etcd = connect({ ...options, credentials: join(folder, user) });
    scope.defer(() => etcd.close());
    return etcd;
  }
  async function expectState({ rows }, some) {
    for (const endpoint of some) {
      const [asRoot, asApp] = ["root", "app"].map((user) =>
        connectAs(user, { endpoints: [endpoint], followMembers: false, timeoutMs: patient.timeoutMs }),
      );
      expect((await stateOf(asRoot.client)).rows).toEqual(rows);
      expect(await asApp.keyspace("app/").get(written[0])).toMatchObject({ value: "v" });
      await expect(asApp.keyspace("").get("other")).rejects.toMatchObject({ code: "permissionDenied" });
      await Promise.all([asRoot.close(), asApp.close()]);
    }
  }

  const target = rpc.translate("/var/backups/quorate");
  const backup = new Operator(scope, firstThree, target);
  const access = [`--endpoints=${firstThree.join()}`, `--credentials=${folder}/root`];
  const identity = await generateX25519Identity();
  writeFileSync(join(folder, "backup.key"), identity);
  const args = ["backup", "run", target, ...access, `--encrypt-to=${await identityToRecipient(identity)}`];
  /** With an aged store, this can take longer than `machines.run` waits. */
  async function readBackup(program, line) {
    const words = [...rpc.translate(line).split(" "), `--identity=${folder}/backup.key`];
    const { code, stdout, stderr } = await runProgram(ownBinary(program), words, { timeoutMs: 600_000 });
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }
  const verify = () =>
    waitFor(
      "a complete backup",
      () => readBackup("quoratectl", `backup verify ${target} ${access.join(" ")}`),
      patient,
    );
  const listMembers = () => rpc.run("quoratectl member list | cut -d, -f1-5");

  const { client } = connectAs("root");
  await age(client, longLife);
  const oldAgent = scope.spawn({ name: "old agent", command: oldCtl, args });
  const first = await backup.shipped(client);
  const { written, moreWrites, stop } = startWriters(connectAs("app").keyspace("app/"));
  scope.defer(stop);
  await age(client, shortLife);
  await moreWrites();
  const before = await stateOf(client);
  const members = await listMembers();

  await rpc.run(`ETCDCTL_ENDPOINTS=10.0.0.1:2379 ${oldCtl} snapshot save before-upgrade.db`);
  await upgradeMembers(rpc, client, moreWrites);
  const upgraded = await stateOf(client);
  await backup.shipped(upgraded.revision);
  await verify();
  await oldAgent.stop();
  await rpc.run(`cp -r ${target} ${folder}/old-backup`);
  // Today's agent must also ship the writes from before its start.
  await age(client, shortLife);
  const agent = scope.spawn({ name: "agent", command: ownBinary("quoratectl"), args });
  await backup.shipped(client);
  await moreWrites();
  await stop();

  const after = await stateOf(client);
  const keys = new Set(after.rows.map((row) => row.split(" ")[0]));
  expect(written.filter((key) => !keys.has(`app/${key}`))).toEqual([]);
  await expectState(after, endpoints);
  expect(await listMembers()).toBe(members);
  await backup.shipped(after.revision);
  expect(await verify()).not.toMatch(/warning/i);
  await agent.stop();
  expect(await backup.spans()).toMatchObject([[{ state: "restorable", first, last: after.revision }]]);

  await rpc.run("systemctl stop quorate", "m4");
  for (const [source, state] of [
    [`${target} --to-revision ${before.revision}`, before],
    [`${folder}/old-backup --to-revision ${upgraded.revision}`, upgraded],
    [target, after],
  ] as const) {
    await rpc.onEach("systemctl stop quorate\nrm -r /var/lib/quorate/*");
    await rpc.onEach("systemctl start quorate");
    const peers = "--peers 10.0.0.1,10.0.0.2,10.0.0.3 --cluster-key /etc/quorate/cluster.pem";
    await readBackup("quorate", `init --from ${source} ${peers} --timeout 1m`);
    await expectState(state, firstThree);
  }
}

test.skipIf(!canPlayMachines || !hasRelease(previousRelease))(
  "an aged and secured cluster of the previous release is upgraded under load, and its encrypted backup restores the states before and after",
  { timeout: scaled(600_000, 3_600_000) },
  upgrade,
);
