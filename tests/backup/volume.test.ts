/** The agent starts without the volume that the `/etc/fstab` of its machine names. */
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary } from "../support/index.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const [quorate, quoratectl] = (["quorate", "quoratectl"] as const).map(ownBinary);
const saved = /saved a snapshot/;

test.runIf(canHaveOwnNetwork)("the agent begins no backup below a missing volume", { timeout: 180_000 }, async () => {
  const machine = await new OwnNetwork(scopeOfTest()).add("a");
  const sh = async (script: string): Promise<string> => {
    const { code, stdout, stderr } = await machine.run("sh", "-ec", script);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  const addLine = 'echo "$PWD/volume $PWD/mnt none bind,nofail" > fstab';
  await sh(`mkdir mnt volume; ${addLine}; mount --bind fstab /etc/fstab`);
  await machine.spawn(quorate).waitForOutput(/ready to serve client requests/, 60_000);
  const waitingAgent = async (cwd: string, target: string) => {
    const agent = machine.spawn("env", "-C", cwd, quoratectl, "backup", "run", target);
    await agent.waitForOutput(/is not mounted: line 1 of \/etc\/fstab.*delete the line/, 60_000);
    expect(await sh("ls -A mnt")).toBe("");
    return agent;
  };

  const first = await waitingAgent("mnt", "target");
  await sh("mount mnt");
  await first.waitForOutput(saved, 60_000);
  expect(await sh(`${quoratectl} backup verify volume/target`)).toContain("has every write");
  await first.stop();

  await sh("umount mnt");
  const second = await waitingAgent(".", "mnt/target");
  await sh(": > fstab");
  await second.waitForOutput(saved, 60_000);
  await second.stop();

  // The backup lies below the mount point now, and goes on there.
  await sh(addLine);
  await machine.spawn(quoratectl, "backup", "run", "mnt/target").waitForOutput(/following the cluster/, 60_000);
});
