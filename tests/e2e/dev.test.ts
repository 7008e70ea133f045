import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { nodeOfVersion } from "../../scripts/gate/node-version.ts";
import {
  cleanEnvironment,
  ownBinary,
  planDevCluster,
  registryEnvironment,
  repositoryRoot,
  runProgram,
  Scope,
  waitFor,
} from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** Returns the members that use this directory. */
async function membersIn(dataDir: string, name = "m") {
  const { stdout } = await runProgram("ps", ["-A", "-ww", "-o", "pid=,args="]);
  return stdout
    .split("\n")
    .flatMap((line) => (line.includes(`--data-dir=${dataDir}/${name}`) ? [Number.parseInt(line, 10)] : []));
}

async function newCluster() {
  const dataDir = scope.dir("dev");
  await planDevCluster(dataDir);
  scope.defer(async () => {
    for (const pid of await membersIn(dataDir)) process.kill(pid, "SIGKILL");
  });
  return dataDir;
}

test.each(["head -n 1", "sed /is.ready/q"])(
  "quorate dev stops its members when its reader `%s` has ended",
  async (reader) => {
    const dataDir = await newCluster();
    const { stdout, stderr } = await runProgram("sh", [
      "-c",
      `"$0" dev --data-dir "$1" | ${reader}`,
      ownBinary("quorate"),
      dataDir,
    ]);
    expect(stdout).toContain("the cluster in");
    expect([stderr, await membersIn(dataDir)]).toEqual(["", []]);
  },
);

test("the members of quorate dev stop when it is killed, and the next start continues the cluster", async () => {
  const dataDir = await newCluster();
  for (let round = 0; round < 2; round++) {
    const dev = scope.spawn({ name: "dev", command: ownBinary("quorate"), args: ["dev", "--data-dir", dataDir] });
    await dev.waitForOutput(/The cluster is ready/);
    expect(await membersIn(dataDir)).toHaveLength(3);
    const [, url = ""] = await dev.waitForOutput(/The console is at (\S+)/);
    const state = await fetch(url.replace("/?", "/api/state?"), { method: "POST", body: "{}" });
    expect(await state.json()).toMatchObject({ allowsChanges: false, members: [{}, {}, {}] });
    await dev.kill();
    await waitFor("the members to stop", async () => (await membersIn(dataDir)).length === 0);
  }
});

test("doctor gives a cluster of quorate dev no steps of systemd, and the printed command heals it", async () => {
  const dataDir = await newCluster();
  const { members } = JSON.parse(readFileSync(join(dataDir, "cluster.json"), "utf8"));
  const dev = scope.spawn({ name: "dev", command: ownBinary("quorate"), args: ["dev", "--data-dir", dataDir] });
  await dev.waitForOutput(/The cluster is ready/);
  const [pid] = await membersIn(dataDir, "m3");
  process.kill(pid, "SIGKILL");
  const [, command] = await dev.waitForOutput(/To restart it, run\n(.*)\n/);
  const doctor = () =>
    runProgram(ownBinary("quoratectl"), ["doctor", `--endpoints=127.0.0.1:${members[0].clientPort}`]);
  let advice = "";
  await waitFor("the dead member", async () => (advice = (await doctor()).stdout).includes("m3 does not answer"));
  expect(advice).not.toMatch(/systemctl|journalctl/);
  expect(advice).toMatch(/press 3 in the terminal.*Without\s+a\s+terminal,\s+run\s+the\s+command/s);
  expect(advice).toContain(`mv ${dataDir}/m3 `);
  const env = { ...cleanEnvironment(), PATH: `${dirname(ownBinary("quorate"))}:${process.env["PATH"]}` };
  scope.spawn({ name: "m3", command: "sh", args: ["-c", `exec ${command}`], env });
  await waitFor("a healthy cluster", async () => (await doctor()).code === 0);
});

test("the commands that npm start suggests work in another folder, without the PATH of npm", async () => {
  const dataDir = await newCluster();
  const args = [join(repositoryRoot, "scripts/start.mjs"), "--data-dir", dataDir];
  const env = { npm_command: "start", PATH: `${dirname(ownBinary("quorate"))}:${process.env.PATH}` };
  const dev = scope.spawn({ name: "dev", command: process.execPath, args, env });
  const paste = (text) =>
    scope.spawn({
      name: "shell",
      command: "/bin/sh",
      args: ["-ec", text],
      cwd: scope.dir(),
      env: { PATH: dirname(process.execPath) },
    });
  const [, setup, put, others, watch] = await dev.waitForOutput(
    /terminal.*\n([^]*?)(.* put .*\n)([^]*?)(.* watch .*)\n/,
    60_000,
  );
  const shell = paste(`${setup}${put}${others}exec ${watch}`);
  await shell.waitForOutput(/^OK\ngreeting\nhello\n[^]*has a quorum/);
  await waitFor(
    "an event",
    async () => (await paste(setup + put).waitForExit()).code === 0 && shell.output.includes("PUT\n"),
  );
  process.kill((await membersIn(dataDir))[0], "SIGKILL");
  const [, restart] = await dev.waitForOutput(/To restart it, run\n(.*)\n/);
  await paste(`exec ${restart}`).waitForOutput(/ready to serve/);
});

test.each(["scripts/start.mjs", "packages/cli/bin/quorate.mjs"])("%s refuses Node 26.4 and 26.14", async (script) => {
  for (const version of ["26.4.0", "26.14.9"]) {
    const pretend = `data:text/javascript,Object.defineProperty(process.versions, "node", { value: "${version}" })`;
    expect(await runProgram(process.execPath, ["--import", pretend, join(repositoryRoot, script)])).toEqual({
      code: 1,
      stdout: "",
      stderr: `Quorate needs Node 26.15 or later, but this is Node ${version}.\n`,
    });
  }
});

test.each(["scripts/start.mjs", "scripts/test.mjs", "packages/cli/bin/quoratectl.mjs"])(
  "on Node 24, %s names the version that it needs",
  async (script) => {
    const node = nodeOfVersion(24, cleanEnvironment(registryEnvironment()));
    expect(await runProgram(node, [join(repositoryRoot, script)])).toEqual({
      code: 1,
      stdout: "",
      stderr: expect.stringMatching(/^Quorate needs Node 26.15 or later, but this is Node 24\S+\n$/),
    });
  },
);
