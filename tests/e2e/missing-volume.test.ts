/** A machine boots without the volume that its `/etc/fstab` names. */
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary } from "../support/index.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const [quorate, quoratectl] = (["quorate", "quoratectl"] as const).map(ownBinary);
const serves = /ready to serve client requests/;
const namesLine = /line 2 of \/etc\/fstab is \\"\S+\/volume \S+\/mnt none/;

async function newMachine(network: OwnNetwork, name: string) {
  const machine = await network.add(name);
  const sh = async (script: string): Promise<string> => {
    const { code, stdout, stderr } = await machine.run("sh", "-ec", script);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  await sh(`mkdir mnt volume; printf "# data\\n$PWD/volume $PWD/mnt none bind,nofail\\n" > fstab`);
  await sh("mount --bind fstab /etc/fstab; mount mnt");
  return { ...machine, sh };
}

describe.runIf(canHaveOwnNetwork)("a missing volume", { timeout: 120_000 }, () => {
  test("a voter waits for its volume and writes nothing, and replaces its member only without the line", async () => {
    const network = new OwnNetwork(scopeOfTest());
    const machines = [await newMachine(network, "a"), await newMachine(network, "b"), await newMachine(network, "c")];
    const [a, , c] = machines;
    const line = ["--peers=a,b,c", "--insecure"];
    const start = (machine = c) => machine.spawn(quorate, "start", ...line, "--data-dir=mnt/data");
    const members = () => a.sh(`${quoratectl} --command-timeout=60s member list`);
    const [, , first] = machines.map((machine) => start(machine));
    await a.sh(`${quorate} init ${line.join(" ")}`);
    const before = await members();

    await first.stop();
    await c.sh("umount mnt");
    const check = await c.run(quorate, "check", ...line, "--data-dir=mnt/data");
    expect(check).toMatchObject({ code: 1, stderr: expect.stringContaining("line 2 of /etc/fstab") });
    const waiting = start();
    await waiting.waitForOutput(namesLine);
    expect(await c.sh("curl -s 127.0.0.1:2379/readyz; ls -A mnt")).toMatch(/not mounted.*without its data\.\n$/);
    await c.sh("mount mnt");
    await waiting.waitForOutput(serves, 60_000);
    expect(await members()).toBe(before);

    await waiting.stop();
    await c.sh("umount mnt");
    const replacing = start();
    await replacing.waitForOutput(namesLine);
    await c.sh(": > fstab");
    await replacing.waitForOutput(serves, 60_000);
    expect(await members()).not.toBe(before);

    // Its data lies below the mount point now.
    await replacing.stop();
    await c.sh('echo "$PWD/volume $PWD/mnt none bind" > fstab');
    await start().waitForOutput(serves, 60_000);
  });

  test.each([
    ["a link to its data directory", ["--data-dir=link"], "."],
    ["its default directory", [], "mnt"],
  ])("a single member with etcd's flags bootstraps no empty store while %s lacks its volume", async (_, flags, cwd) => {
    const machine = await newMachine(new OwnNetwork(scopeOfTest()), "a");
    await machine.sh("mkdir mnt/data; ln -s mnt/data link");
    const start = () => machine.spawn("env", "-C", cwd, quorate, ...flags);
    const first = start();
    await first.waitForOutput(serves);
    await machine.sh(`${quoratectl} put k v`);
    await first.stop();
    await machine.sh("umount mnt");
    const second = start();
    await second.waitForOutput(namesLine);
    await machine.sh("mount mnt");
    await second.waitForOutput(serves);
    expect(await machine.sh(`${quoratectl} get k`)).toBe("k\nv\n");
  });
});
