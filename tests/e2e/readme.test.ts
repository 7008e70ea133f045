/** Pastes the README's commands for a clone into a shell. Only the ports and the data directory differ. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { freePorts, ownBinary, planDevCluster, repositoryRoot, runProgram } from "../support/index.ts";

test("the commands and the program of the README work with the cluster of npm start", {
  timeout: 120_000,
}, async () => {
  const scope = scopeOfTest();
  const dataDir = scope.dir("dev");
  const [endpoint] = await planDevCluster(dataDir);
  const dev = scope.spawn({ name: "dev", command: ownBinary("quorate"), args: ["dev", "--data-dir", dataDir] });
  scope.defer(() => dev.stop());
  await dev.waitForOutput(/is ready/);
  const [peerPort, clientPort] = await freePorts(2);
  const own = {
    "127.0.0.1:2379": endpoint,
    ":2380": `:${JSON.parse(readFileSync(join(dataDir, "cluster.json"), "utf8")).members[0].peerPort}`,
    ":12380": `:${peerPort}`,
    ":12379": `:${clientPort}`,
    ".quorate-dev": dataDir,
  };
  const page = readFileSync(join(repositoryRoot, "README.md"), "utf8")
    .replaceAll("\\\n", "")
    .replaceAll(/127\.0\.0\.1:2379|:2380|:123(?:79|80)|\.quorate-dev/g, (text) => own[text]);
  const lineOf = (words) => new RegExp(`(?<=^|run \`)${words}[^\`\\n]*`, "m").exec(page)[0];
  // npm has put the commands into the PATH of this test, but a user's shell lacks them.
  const path = process.env["PATH"].split(":").filter((folder) => !folder.includes("node_modules"));
  const shell = (line) => ["-c", `PATH='${path.join(":")}'\n${lineOf("export PATH")}\nexec ${line}`];
  const run = async (line) => {
    const env = line.includes("--endpoints") ? {} : { ETCDCTL_ENDPOINTS: endpoint };
    return (await runProgram("sh", shell(line), { cwd: repositoryRoot, env })).stdout;
  };
  const start = (line) => scope.spawn({ name: line, command: "sh", args: shell(line), cwd: repositoryRoot });

  expect(await run(lineOf("quoratectl put"))).toBe("OK\n");
  expect(await run(lineOf("quoratectl get"))).toBe("greeting\nhello\n");
  expect(await run(lineOf("quoratectl member plan"))).toContain("leave it; remove m3");
  start(lineOf("quorate start --peers 127"));
  const roles = async () =>
    JSON.parse(await run("quoratectl member status -w json"))
      .members.map(({ name, role, spare, state }) => `${name} ${spare ? "spare" : role} ${state}`)
      .sort();
  await expect
    .poll(roles, { timeout: 60_000, interval: 500 })
    .toEqual(["m1 voter healthy", "m2 voter healthy", "m3 voter healthy", "m4 spare healthy"]);
  await start(lineOf("quorate console")).waitForOutput(/http:\/\/127\.0\.0\.1:\d+\//);
  expect(await run(lineOf("quoratectl doctor"))).toMatch(/\b4 (members|voters)/);
  const input = /^```js\n(.*?)^```/ms.exec(page)[1];
  for (let round = 0; round < 2; round++) {
    const outcome = await runProgram(process.execPath, ["--input-type=module"], { cwd: repositoryRoot, input });
    expect(outcome).toEqual({ code: 0, stdout: "first\n", stderr: "" });
  }
});
