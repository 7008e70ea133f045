/** Gives quoratectl and etcdctl keys and values that are not valid UTF-8, as arguments and on stdin. */
import { execFileSync } from "node:child_process";
import { decodeKeyValue } from "@quorate/api";
import { Client } from "@quorate/client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { cleanEnvironment, ownBinary, realBinary, Scope, ServerCluster } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const tools: [string, string | undefined][] = [
  ["quoratectl", ownBinary("quoratectl")],
  ["etcdctl-3.6", realBinary("etcdctl-3.6")],
];

describe.each(tools.filter(([, path]) => path !== undefined))("%s", (_, path) => {
  let endpoint: string;
  let client: Client;

  beforeAll(async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
    [endpoint] = cluster.endpoints as [string];
    client = new Client({ endpoints: [endpoint] });
    scope.defer(() => client.close());
  });

  /** Runs the tool in a shell, because Node can only pass valid UTF-8. */
  const run = (command: string, input = ""): string =>
    execFileSync("sh", ["-c", `"$0" ${command}`, path as string], {
      env: cleanEnvironment({ ETCDCTL_ENDPOINTS: endpoint }),
      input: Buffer.from(input, "latin1"),
      encoding: "latin1",
      timeout: 30_000,
    });
  const values = async (): Promise<string[]> => {
    const { kvs } = await client.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });
    const pairs = kvs.map((bytes) => decodeKeyValue(bytes));
    return pairs.map(
      ({ key, value }) => `${Buffer.from(key).toString("latin1")}=${Buffer.from(value).toString("latin1")}`,
    );
  };

  test("quoratectl reports a full disk on its standard output, and etcdctl does not", () => {
    run("put full 1");
    const ends = run('get full 2>&1 >/dev/full; echo "status $?"');
    run("del full");
    const isOurs = path === ownBinary("quoratectl");
    expect(ends).toBe(isOurs ? "Error: write /dev/stdout: no space left on device\nstatus 1\n" : "status 0\n");
  });

  test("keys and values in arguments can contain any bytes", async () => {
    run(String.raw`put "$(printf 'a\377')" "$(printf '\303\050é\357\277\275')"`);
    run("put a other");
    expect(await values()).toEqual(["a=other", "a\xff=\xc3\x28\xc3\xa9\xef\xbf\xbd"]);
    expect(run(String.raw`del "$(printf 'a\377')"`)).toBe("1\n");
    expect(run("del a")).toBe("1\n");
  });

  test("keys and values in transactions can contain any bytes and be large", async () => {
    run("txn", '\nput b "\\xff\\x00\\n"\nput c\xfe \xfd\n\n\n');
    expect(await values()).toEqual(["b=\xff\x00\n", "c\xfe=\xfd"]);
    expect(run("txn", 'value("b") = "\\xff\\x00\\n"\n\ndel b\ndel "c\\xfe"\n\n\n')).toBe("SUCCESS\n\n1\n\n1\n");
    run("txn", `\nput large "${"x".repeat(1_000_000)}"\n\n\n`);
    const [large] = await values();
    expect([large.length, /^large=x+$/.test(large)]).toEqual([1_000_006, true]);
  });
});
