/** `del`, `history` and `undo` at a real member, as a user follows a mistake. */
import { expect, test } from "vitest";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { FakeIo } from "../testing/fake-io.ts";
import { runCtl } from "../ctl/main.ts";
// Virtual time does not wait for modules that a command loads.
import "../backup/undo.ts";
import "./deletion.ts";
import "./history.ts";

function setUp(net) {
  const client = net.client();
  const ctl = async (line, code = 0, isTerminal = false) => {
    const io = Object.assign(new FakeIo({ connect: net.connect }), { isTerminal });
    const words = line.split(" ");
    const endpoints = words.includes("--endpoints") ? [] : ["--endpoints=m1:2379"];
    expect(await runCtl([...endpoints, ...words], io), io.errors).toBe(code);
    return { out: io.output.toString(), err: io.errors };
  };
  const put = (key, value = "v") => client.put({ key: Buffer.from(key), value: Buffer.from(value) });
  const fill = async (prefix, count) => {
    for (let at = 0; at < count; at++) await put(prefix + at);
  };
  const count = async (prefix) => (await ctl(`del ${prefix} --prefix --dry-run`)).out.trim();
  return { client, ctl, put, fill, count };
}

test(
  "del --dry-run deletes nothing, and del prints a command that undoes it only on a terminal",
  withMember(async ({ net }) => {
    const { ctl, fill, count } = setUp(net);
    await fill("a/", 25);
    expect(await ctl("del a/ --prefix --dry-run")).toEqual({
      out: "25\n",
      err: expect.stringMatching(/^Dry run: this would delete 25 keys.*\n {2}a\/0\n(.*\n){19} {2}and 5 more/),
    });
    expect((await ctl("del a/1 a/11 --dry-run --prev-kv")).out).toBe("2\na/1\nv\na/10\nv\n");
    expect(await ctl("del a/0", 0, true)).toEqual({ out: "1\n", err: "" });
    expect(await ctl("del a/2 --prefix")).toEqual({ out: "6\n", err: "" });
    for (const line of ["del a/ --prefix", "del a --from-key"]) {
      const [, back] = /quoratectl (undo --revisions .*)\n$/.exec((await ctl(line, 0, true)).err);
      expect(await count("a/")).toBe("0");
      await ctl(`${back} --yes`);
      expect(await count("a/")).toBe("18");
    }
  }),
);

test.each(["in one request", "one by one"])(
  "undo's first suggestion revives 30 settings that were deleted %s, and no finished job",
  (how) =>
    withMember(async ({ net }) => {
      const { ctl, fill, count } = setUp(net);
      await fill("app/settings/", 30);
      await fill("app/jobs/", 20);
      for (let at = 0; at < 30; at++) {
        if (at < 20) await ctl(`del app/jobs/${at}`);
        if (how === "one by one") await ctl(`del app/settings/${at}`);
        else if (at === 10) await ctl("del app/settings/ --prefix");
      }
      const { err } = await ctl("undo --prefix app/", 128);
      const [, flags] = new RegExp(`there:\n +30 keys ${how}.*"app/settings/9"\n +(.*)`).exec(err) ?? expect.fail(err);
      await ctl(`undo --prefix app/ ${flags} --yes`);
      expect([await count("app/settings/"), await count("app/jobs/")]).toEqual(["30", "0"]);
    })(),
);

test(
  "undo's suggestion for an object of Kubernetes and its dependents also takes back the marks for deletion",
  withMember(async ({ net }) => {
    const { ctl, put, fill, count } = setUp(net);
    const marked = (phase) => JSON.stringify({ metadata: { deletionTimestamp: "now" }, phase });
    await put("r/example.com/apps/shop", "active");
    await fill("r/configmaps/shop/", 3);
    await put("r/example.com/apps/shop", marked(1));
    for (let at = 0; at < 3; at++) await ctl(`del r/configmaps/shop/${at}`);
    await put("r/later");
    await put("r/example.com/apps/shop", marked(2));
    await ctl("del r/example.com/apps/shop");
    expect((await ctl("undo --prefix r/", 128)).err).toMatch(/4 keys one by one.*\n +--revisions 6-9,11-12\n/);
    await ctl("undo --prefix r/ --revisions 6-9,11-12 --yes");
    expect([await count("r/"), (await ctl("get r/example.com/apps/shop")).out]).toEqual([
      "5",
      "r/example.com/apps/shop\nactive\n",
    ]);
  }),
);

test(
  "history filters by --deleted, --since and --limit, and shows only the size of a binary value",
  withMember(async ({ net }) => {
    const { ctl, put, client } = setUp(net);
    const revisions = async (flags) =>
      JSON.parse((await ctl(`history ${flags} -w json`)).out)
        .versions.map(({ revision }) => revision)
        .join();
    for (const key of ["a/1", "a/2", "a/1"]) await put(key);
    await ctl("del a/ --prefix");
    for (const byte of [0xff, 0xfe]) await put("a/1", Buffer.alloc(100, byte));
    expect(await revisions("a/ --prefix --deleted")).toBe("5,5");
    expect(await revisions("a/1 --deleted --limit 1")).toBe("5");
    expect(await revisions("a/1 --deleted --since 6")).toBe("");
    expect(await revisions("a/ --prefix --since 4")).toBe("7,6,5,5,4");
    expect(await revisions("a/ --prefix --limit 3")).toBe("7,6,5");
    expect(await revisions("a/1 --limit 1")).toBe("7");
    expect(await revisions("a/1 --limit 1 --since 8")).toBe("");
    expect((await ctl("history a/1 --since 6")).out).toMatch(/^REVISION.*\n(.* put +\(binary, 100 bytes\)\n){2}$/);
    await ctl("history a/1 --limit 0", 128);
    await client.compact({ revision: (await put("other")).header.revision });
    expect([await revisions("a/1 --since 7"), await revisions("a/ --prefix --deleted")]).toEqual(["7", ""]);
  }),
);
