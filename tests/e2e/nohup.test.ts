/** A terminal closes while commands run in it. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { launcherOf } from "../../scripts/packing/server-files.ts";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, pause, planDevCluster, realBinary, repositoryRoot, runProgram, waitFor } from "../support/index.ts";
import { isLinux } from "../support/system.ts";

const script = isLinux ? realBinary("script") : undefined;

function isRunning(pid: number): boolean {
  try {
    return !readFileSync(`/proc/${pid}/stat`, "utf8").includes(") Z ");
  } catch {
    return false;
  }
}

/** Runs a job in the background of a new terminal, and closes that when the job has printed `ready`. */
async function hangUp(job: string, ready: RegExp, shell = "/bin/sh"): Promise<number> {
  const scope = scopeOfTest();
  const args = ["-qc", `: >out; ${job} >>out & echo "job $!."; tail -f out`, "/dev/null"];
  const terminal = scope.spawn({
    name: "terminal",
    command: script,
    args,
    cwd: scope.dir(),
    env: { SHELL: shell },
  });
  const pid = Number((await terminal.waitForOutput(/job (\d+)\./))[1]);
  scope.defer(async () => {
    if (isRunning(pid)) process.kill(pid);
    await waitFor("the end of the job", () => !isRunning(pid));
  });
  await terminal.waitForOutput(ready, 60_000);
  await terminal.kill();
  return pid;
}

test.runIf(script)("a cluster and the holder of a lock outlive their terminal only under nohup", async () => {
  const folder = join(scopeOfTest().dir(), "dev");
  const endpoints = `--endpoints=${(await planDevCluster(folder)).join()}`;
  const dev = `'${ownBinary("quorate")}' dev --data-dir='${folder}'`;
  const lock = `'${ownBinary("quoratectl")}' ${endpoints} lock`;
  const plainDev = await hangUp(dev, /The cluster is ready/);
  await waitFor("the end of the cluster", () => !isRunning(plainDev));

  const lasting = [
    await hangUp(`nohup ${dev}`, /The cluster is ready/),
    await hangUp(`nohup ${lock} a -- nohup sh -c 'echo holding; sleep 100'`, /holding/, "/bin/bash"),
    await hangUp(`nohup sh -c "trap 'kill \\$!' TERM; ${lock} b & wait"`, /b\//),
  ];
  const ending = [await hangUp(`${lock} held`, /held\//)];
  for (const shell of ["/bin/sh", "/bin/bash"])
    ending.push(await hangUp(`${lock} in${shell} </dev/null 2>/dev/null`, /sh\//, shell));
  await waitFor("the end of the locks", () => !ending.some(isRunning));
  await pause(1000);
  expect(lasting.map(isRunning)).toEqual([true, true, true]);
  expect((await runProgram(ownBinary("quoratectl"), [endpoints, "endpoint", "health"])).code).toBe(0);
});

test.runIf(script).each(["/bin/sh", "/bin/bash"])(
  "the backup agent of an archive outlives its terminal only under nohup, with %s as the launcher's shell",
  async (shell) => {
    const folder = scopeOfTest().dir();
    for (const name of ["bin", "lib"]) mkdirSync(join(folder, name));
    symlinkSync(process.execPath, join(folder, "lib/node"));
    symlinkSync(join(repositoryRoot, "packages/cli/bin"), join(folder, "lib/bin"));
    const launcher = join(folder, "bin/quoratectl");
    writeFileSync(launcher, launcherOf("quoratectl").replace("/bin/sh", shell), { mode: 0o755 });
    const [endpoint] = await planDevCluster(join(folder, "dev"));
    const agent = (name) =>
      `'${launcher}' backup run '${folder}/${name}' --endpoints=${endpoint} --command-timeout=1s </dev/null`;
    const job = (line) => hangUp(`${line} 2>>out`, /cannot record/, shell);
    const [lasting, ending] = await Promise.all([`nohup ${agent("a")}`, agent("b")].map(job));
    await waitFor("the end of the agent without nohup", () => !isRunning(ending));
    expect(isRunning(lasting)).toBe(true);
  },
);
