import { afterAll, expect, test } from "vitest";
import { ownBinary, planDevCluster, runProgram, Scope, waitFor } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** Returns the members that use this directory. */
async function membersIn(dataDir: string) {
  const { stdout } = await runProgram("ps", ["-A", "-ww", "-o", "pid=,args="]);
  return stdout
    .split("\n")
    .flatMap((line) => (line.includes(`--data-dir=${dataDir}/m`) ? [Number.parseInt(line, 10)] : []));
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
