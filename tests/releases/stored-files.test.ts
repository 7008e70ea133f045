/** Key files, backups and directories of `quorate start` that earlier releases wrote. See testdata/README.md. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const patient = { timeoutMs: 60_000, intervalMs: 300 };
const serves = /ready to serve client requests/;

/** Unpacks an archive on a machine with its own loopback device, because the files name fixed addresses. */
async function machineWith(archive) {
  const machine = await new OwnNetwork(scopeOfTest()).add("machine");
  const file = join(import.meta.dirname, "testdata", `${archive}.tar.gz`);
  expect(await machine.run("tar", "-xzf", file)).toMatchObject({ code: 0 });
  const wordsOf = (line) => line.split(" ").map((word, at) => (at === 0 ? ownBinary(word) : word));
  const attempt = (line) => machine.run(...wordsOf(line));
  async function run(line) {
    const { code, stdout, stderr } = await attempt(line);
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }
  async function start(n, flags, until) {
    const host = `${flags.includes("--insecure") ? "http" : "https"}://127.0.0.${n}`;
    const urls = `--listen-peer-urls ${host}:2380 --listen-client-urls ${host}:2379`;
    const member = machine.spawn(...wordsOf(`quorate start --name m${n} --data-dir m${n} ${urls} ${flags}`));
    await member.waitForOutput(until, patient.timeoutMs);
    return member;
  }
  return { attempt, run, start, pathOf: (name) => join(machine.home, name) };
}

async function securedClusterWith(archive) {
  const machine = await machineWith(archive);
  const flags = "--peers 127.0.0.1 --cluster-key cluster.pem";
  await machine.start(1, flags, /waits for its cluster/);
  await machine.run(`quorate init ${flags} --timeout 60s`);
  const canWrite = async (user) => (await machine.attempt(`quoratectl --credentials ${user} put k v`)).code === 0;
  return { ...machine, canWrite };
}

describe.runIf(canHaveOwnNetwork)("stored files", { timeout: 180_000 }, () => {
  test("a key file of 0.2.0 accepts its old credentials, issues new ones, and revokes the old ones", async () => {
    const { run, canWrite } = await securedClusterWith("key-b8a1d962");
    await run("quorateutl cluster-key issue cluster.pem --user new --out new");
    expect([await canWrite("app"), await canWrite("new")]).toEqual([true, true]);
    await run("quorateutl cluster-key revoke cluster.pem --user app");
    await waitFor("the revocation", async () => !(await canWrite("app")), patient);
    expect(await canWrite("new")).toBe(true);
  });

  test("a key file of 0.3.0 keeps its revocation, and its rotation can be finished", async () => {
    const { run, canWrite } = await securedClusterWith("key-911ef1ac");
    expect([await canWrite("app"), await canWrite("rotated"), await canWrite("revoked")]).toEqual([true, true, false]);
    await run("quorateutl cluster-key rotate cluster.pem --step drop");
    await waitFor("the end of the old generation", async () => !(await canWrite("app")), patient);
    expect(await canWrite("rotated")).toBe(true);
  });

  test.each([4, 6, 8])("an encrypted backup of 0.4.0 is verified, and restores revision %i", async (revision) => {
    const { run, start } = await machineWith("backup-52c47564");
    await run("quoratectl backup verify target --identity identity");
    await start(1, "--insecure --peers 127.0.0.1", /waits for its cluster/);
    const from = `--from target --identity identity --to-revision ${revision}`;
    await run(`quorate init --insecure --peers 127.0.0.1 --timeout 60s ${from}`);
    expect(await run("quoratectl get key --print-value-only")).toBe(`at ${revision}\n`);
  });

  test("a member that 0.2.0 has marked as removed stays out, and keeps its files", async () => {
    const { attempt, start, pathOf } = await machineWith("removed-b8a1d962");
    const database = readFileSync(pathOf("m2/member/snap/db"));
    await start(2, "--insecure --peers 127.0.0.1,127.0.0.2", /its cluster has gone on without it/);
    expect((await attempt("quoratectl --endpoints 127.0.0.2:2379 get key --consistency s")).code).not.toBe(0);
    expect(readFileSync(pathOf("m2/member/snap/db")).equals(database)).toBe(true);
  });

  test("a restore that 0.2.0 had begun with quorate init is finished", async () => {
    const { run, start, pathOf } = await machineWith("bootstrap-b8a1d962");
    await start(1, "--insecure --peers 127.0.0.1", serves);
    expect(await run("quoratectl get key --print-value-only")).toBe("value\n");
    expect(existsSync(pathOf("m1/founding"))).toBe(false);
  });

  test("a member of 0.3.0 that has stopped after a split brain remembers the other branch, and recover --keep decides", async () => {
    const { attempt, run, start } = await machineWith("split-brain-911ef1ac");
    const flags = "--insecure --peers 127.0.0.1,127.0.0.2";
    const untilChoice = (expected) =>
      waitFor(
        "the choice in the status",
        async () => expected.test(JSON.parse((await attempt("quoratectl member status -w json")).stdout).choice),
        patient,
      );
    await start(1, flags, /stopped serving/);
    await untilChoice(/has stopped serving.*had 1 write/s);
    await start(2, `${flags} --standby --trust-copy`, serves);
    const shown = await run(`quorate recover ${flags} --keep m2 --yes`);
    expect(shown).toMatch(/Kept, .*"k.2-kept".*DROPPED, .*"k.2-dropped"/s);
    for (const n of [1, 2]) {
      const get = `quoratectl --endpoints 127.0.0.${n}:2379 get k/ --prefix --keys-only`;
      expect(await waitFor("the keys", () => run(get), patient)).toBe("k/1-shared\n\nk/2-kept\n\n");
    }
  });
});
