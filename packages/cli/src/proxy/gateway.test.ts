import { expect, test } from "vitest";
import { FakeIo } from "../testing/fake-io.ts";
import { runGateway } from "./gateway.ts";

async function run(...args: string[]) {
  const io = new FakeIo();
  const code = await runGateway(args, io);
  return { code, out: io.output.toString(), err: io.errors };
}

test("gateway without a command prints the usage", async () => {
  const { code, out, err } = await run();
  expect(code).toBe(0);
  expect(out).toContain("quorate gateway [flags] <command>");
  expect(out).toMatch(/--retry-delay=1m0s/);
  expect(err).toBe("");
});

test.each([
  [["--endpoints=http://a:1", "--credentials=c"], "--credentials has no effect if all endpoints use http://"],
  [["--trusted-ca-file=ca.pem"], "--trusted-ca-file ca.pem: open ca.pem: no such file or directory"],
  [["--retry-delay=0s"], "--retry-delay must be longer than 0s"],
])("gateway start %s is refused", async (args, message) => {
  expect(await run("start", ...args)).toEqual({ code: 1, out: "", err: `Error: ${message}\n` });
});

test("gateway start refuses an endpoint after a space, and says how to write the list", async () => {
  const err = expect.stringMatching(/would ignore "b:1"\n.*--endpoints A,B/);
  expect(await run("start", "--endpoints", "a:1,", "b:1")).toEqual({ code: 128, out: "", err });
});
