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
  [["--endpoints", "a:1,", "b:1"], 'unexpected argument "b:1"'],
])("gateway start %s is refused", async (args, message) => {
  expect(await run("start", ...args)).toEqual({ code: 1, out: "", err: `Error: ${message}\n` });
});
