/** Compares the output of `quoratectl lease` with that of the real `etcdctl lease` on the same server. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ctlOk, realBinary, Scope, ServerCluster } from "../support/index.ts";
import { type ToolOutput, ToolPair } from "./support/tool-pair.ts";

const scope = new Scope();
afterAll(() => scope.close());

const tools = ["etcd-3.6", "etcdctl-3.6"];
const forms = ["simple", "json", "fields", "protobuf", "table"];

/** The remaining time differs between the two calls by some seconds, on a busy machine by up to a minute. */
const normal = ({ stdout, stderr, code }: ToolOutput): ToolOutput => ({
  stdout: stdout.replace(/\b(5[4-9]\d|600)(?=s?\b)/g, "N"),
  stderr,
  code,
});

describe.skipIf(tools.some((name) => realBinary(name) === undefined))("quoratectl lease and etcdctl 3.6", () => {
  let endpoints: string[] = [];
  let lease = "";
  const real = (...words: string[]): Promise<string> => ctlOk(words, { endpoints, program: "etcdctl-3.6" });
  const grant = async (ttl: number): Promise<string> =>
    /^lease (\S+) granted/.exec(await real("lease", "grant", String(ttl)))?.[1] ?? "";
  const both = async (...args: string[]): Promise<{ ours: ToolOutput; theirs: ToolOutput }> => {
    const words = args.map((word) => (word === "LEASE" ? lease : word));
    const { ours, theirs } = await new ToolPair(scope, ["lease", ...words], { endpoints }).end();
    return { ours: normal(ours), theirs: normal(theirs) };
  };

  beforeAll(async () => {
    endpoints = (await ServerCluster.start(scope, { program: "etcd-3.6", members: 1 })).endpoints;
  });

  test.each(forms)("quoratectl lease list prints an empty list like etcdctl, with -w %s", async (form) => {
    const { ours, theirs } = await both("list", "-w", form);
    expect(ours).toEqual(theirs);
  });

  describe("with leases", () => {
    beforeAll(async () => {
      lease = await grant(600);
      await real("put", "one", "1", `--lease=${lease}`);
      await real("put", "two", "2", `--lease=${lease}`);
    });

    test.each(
      [
        // These two come first, because they must run in the first minute of the lease.
        ["timetolive", "LEASE"],
        ["timetolive", "LEASE", "--hex"],
        ["timetolive", "1234"],
        ["timetolive", "1234", "--keys"],
        ["list"],
        ["list", "--hex"],
        ["timetolive", "1234", "--keys", "--hex"],
        ["keep-alive", "--once", "LEASE"],
        ["keep-alive", "--once", "LEASE", "--hex"],
        ["keep-alive", "--once", "1234"],
      ].flatMap((words) => forms.map((form) => [[...words, "-w", form]])),
    )("quoratectl lease %j prints the same as etcdctl", async (words) => {
      const { ours, theirs } = await both(...words);
      expect(ours).toEqual(theirs);
    });

    test("quoratectl lease timetolive --keys prints the same keys as etcdctl", async () => {
      const { ours, theirs } = await both("timetolive", "LEASE", "--keys");
      // The server returns the keys in any order.
      const sorted = ({ stdout }: ToolOutput): string[] => stdout.split(/[[\]() ]/).sort();
      expect(sorted(ours)).toEqual(sorted(theirs));
      expect(ours.stdout).toContain("attached keys([");
    });
  });

  test.each([
    ["grant"],
    ["grant", "a", "b"],
    ["grant", "abc"],
    ["grant", ""],
    ["grant", "0x10"],
    ["grant", "9223372036854775808"],
    ["grant", "99999999999"],
    ["revoke"],
    ["revoke", "a", "b"],
    ["revoke", ""],
    ["revoke", "0x12"],
    ["revoke", "--", "-1"],
    ["revoke", "0"],
    ["revoke", "8000000000000000"],
    ["revoke", "1234", "--hex"],
    ["revoke", "zz"],
    ["revoke", "ffffffffffffffffff"],
    ["revoke", "1234"],
    ["timetolive"],
    ["timetolive", "a", "b"],
    ["timetolive", "--", "-1"],
    ["timetolive", "zz"],
    ["keep-alive"],
    ["keep-alive", "a", "b"],
    ["keep-alive", "--once", "0"],
    ["keep-alive", "zz"],
    ["list", "-w", "bogus"],
  ])("quoratectl lease %s %s %s fails like etcdctl", async (...words) => {
    const { ours, theirs } = await both(...words.filter((word) => word !== undefined));
    expect(ours).toEqual(theirs);
  });

  test.each(["simple", "json"])("quoratectl lease keep-alive fails for a missing lease, with -w %s", async (form) => {
    const { ours, theirs } = await both("keep-alive", "1234", "-w", form);
    expect(ours).toEqual({ ...theirs, code: 1, stderr: expect.stringMatching(/^Error: lease 0+1234 has ended/) });
  });

  test.each(["simple", "json", "fields"])(
    "quoratectl lease grant and revoke print the same as etcdctl, with -w %s",
    async (form) => {
      const unnamed = ({ stdout, ...rest }: ToolOutput): ToolOutput => ({
        ...rest,
        stdout: stdout.replace(/\b[0-9a-f]{13,20}\b/g, "ID"),
      });
      const granted = await both("grant", "600", "-w", form);
      expect(unnamed(granted.ours)).toEqual(unnamed(granted.theirs));
      const id = await grant(100);
      const revoked = new ToolPair(scope, ["lease", "revoke", id, "-w", form], { endpoints });
      const { ours, theirs } = await revoked.end();
      // The second revocation of the same lease fails.
      const [first, second] = ours.code === 0 ? [ours, theirs] : [theirs, ours];
      expect(first.stdout).toContain(form === "simple" ? `lease ${id} revoked` : "1");
      expect(second).toMatchObject({ code: 1, stderr: expect.stringContaining("failed to revoke lease (") });
    },
  );

  test("quoratectl lease keep-alive renews a lease until it is revoked, prints the same as etcdctl, and fails", async () => {
    const id = await grant(2);
    const keeping = new ToolPair(scope, ["lease", "keep-alive", id], { endpoints });
    const line = `lease ${id} keepalived with TTL(2)\n`;
    await keeping.wrote(line.repeat(5));
    await real("lease", "revoke", id);
    const { ours, theirs } = await keeping.end();
    for (const said of [ours, theirs]) {
      expect(said.stdout.replaceAll(line, "")).toBe(`lease ${id} expired or revoked.\n`);
    }
    expect([theirs.stderr, theirs.code]).toEqual(["", 0]);
    expect([ours.stderr, ours.code]).toEqual([`Error: lease ${id} has ended, or was not renewed in time\n`, 1]);
  });
});
