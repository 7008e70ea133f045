/** ls, export, import and history as processes, next to Quorate and real etcd. It also follows docs/keys.md. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { etcdVersions, realBinary, repositoryRoot, Scope, ServerCluster, serverCommand } from "../support/index.ts";
import { ctlShell } from "./support/ctl-shell.ts";

const scope = new Scope();
afterAll(() => scope.close());

const wayBack = (output: string): string => /To go back: (.*)/.exec(output)?.[1] ?? "false";
const numbered = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, "v"]));
const ballast = Object.fromEntries(Array.from({ length: 24 }, (_, at) => [`k${at}`, "x".repeat(1e6)]));

describe.for(["quorate", ...etcdVersions])("next to %s", (program) => {
  const it = test.skipIf(serverCommand(program) === undefined);
  let endpoint: string;
  let sh: ReturnType<typeof ctlShell>["sh"];
  let write: ReturnType<typeof ctlShell>["write"];

  beforeAll(async () => {
    if (serverCommand(program) === undefined) return;
    [endpoint] = (await ServerCluster.start(scope, { program, members: 1 })).endpoints;
    ({ sh, write } = ctlShell(scope, { ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_COMMAND_TIMEOUT: "20s" }));
  });

  it("the commands of the guide print what it shows, and bring the deleted key back", async () => {
    const guide = readFileSync(join(repositoryRoot, "docs/keys.md"), "utf8");
    const blocks = (kind: string) =>
      [...guide.matchAll(new RegExp(`\`\`\`${kind}\n(.*?)\`\`\``, "gs"))].map(([, text]) => text);
    const [list, save, copy, script, history, undo, ...others] = blocks("sh");
    const [listed, preview] = blocks("text");
    expect(others).toEqual([]);
    await sh(`git init -q; quoratectl put prod/shop/db pool=10; quoratectl put prod/shop/old x; quoratectl compaction 3
      quoratectl put staging/shop/owner me --lease $(quoratectl lease grant 600 | cut -d' ' -f2)`);
    expect((await sh(list)).stdout).toBe(`OK\nOK\nstaging/shop/db\npool=50\n${listed}staging/shop/owner\n`);
    expect(await sh(`${save}cat shop.json`)).toMatchObject({
      stdout: blocks("json")[0],
      stderr: "Exported 2 keys at revision 6. Left out 1 key with a lease.\n",
    });
    await sh(`quoratectl put prod/shop/flags/beta on; ${copy.trim()} --check`, 1);
    const { stdout } = await sh(`exec 2>&1; ${copy}`, 0, "y\n");
    expect(stdout.replace(/^Cluster [\da-f]+ /, "Cluster 5482f0e6e66695ee ")).toBe(
      preview.replace("98", "8").replaceAll("a:2379", endpoint).replace("y\n", ""),
    );
    expect((await sh(script)).stdout.match(/Nothing to import/g)).toHaveLength(2);
    const changes = await sh(history);
    const author = program === "quorate" ? "\\S+Z +127.0.0.1" : "unknown +unknown";
    expect(changes.stdout).toMatch(
      new RegExp(
        `^1\nREVISION +TIME +BY +CHANGE  VALUE\n9 +${author} +delete\n8 +${author} +put     "pool=50"\n2 +${author} +put     "pool=10"\nChanges before revision 3 are compacted.\n$`,
      ),
    );
    expect(changes.stderr).toMatch(program === "quorate" ? /^$/ : /^Unknown for 3 revisions from 2 to 9: .*runs etcd/);
    await sh(undo.replace("99", "9"), 0, "y\n");
    const value = "quoratectl get prod/shop/db --print-value-only";
    expect((await sh(value)).stdout).toBe("pool=50\n");

    const revisionOf = (text: string, change: string) =>
      Number(new RegExp(`^(\\d+) .* ${change}`, "m").exec(text)?.[1]);
    expect(undo).toContain(`--revisions ${revisionOf(blocks("text")[2], "delete")}\n`);
    const later = (await sh(`quoratectl put other v; quoratectl compaction 11; ${history}`)).stdout;
    expect((await sh(undo.replace("99", `${revisionOf(later, "put")}`), 1)).stderr).toContain("has compacted");
    await sh(undo.replace("99", `${revisionOf(later, "delete")}`), 0, "y\n");
    expect((await sh(value)).stdout).toBe("pool=50\n");
  });

  it("an import takes a value near the request limit, and names a larger one before any write", async () => {
    write("large.json", { a: "1", z: "x".repeat(1536 * 1024 - 200) });
    await sh(
      "quoratectl import large/ large.json --yes; quoratectl export large/ | quoratectl import large/ - --check",
    );
    write("larger.json", { a: "2", z: "x".repeat(1600 * 1024) });
    expect((await sh("quoratectl import large/ larger.json --yes", 1)).stderr).toMatch(
      /"large\/z" has 1638400 bytes.*Nothing was changed/s,
    );
    await sh("quoratectl import large/ large.json --check");
  });

  it("a history has all changes of a deleted key with more than 1,000 revisions", async () => {
    write("many.json", numbered(1100));
    await sh("quoratectl import many/ many.json --yes --max-txn-ops 1; quoratectl del many/k0; quoratectl put other v");
    const { versions, isComplete } = JSON.parse((await sh("quoratectl history many/ --prefix -w json")).stdout);
    expect([versions.length, versions[0].change, isComplete]).toEqual([1101, "delete", true]);
  });

  it("a history of an unknown key exits with 7 only if the member cannot confirm the end of the search", async () => {
    const isOld = /Version: 3\.4\.(1?\d|2[0-4])\n/.test((await sh(`${serverCommand(program)} --version`)).stdout);
    await sh(`${isOld ? "ETCDCTL_COMMAND_TIMEOUT=2s" : ""} quoratectl history never`, isOld ? 7 : 0);
  });

  it("a large etcd is scanned only for a prefix or a deleted key, and with a note", async () => {
    write("ballast.json", ballast);
    await sh(
      "quoratectl import ballast/ ballast.json -y; quoratectl put twice 1; quoratectl del twice; quoratectl put twice 2",
    );
    const changesIn = ({ stdout }) => stdout.match(/put|delete/g).join();
    const quiet = await sh("quoratectl history twice");
    if (program === "quorate") return expect([changesIn(quiet), quiet.stderr]).toEqual(["put,delete,put", ""]);
    expect(changesIn(quiet)).toBe("put");
    const scanned = await sh(/anyway: (.*)/.exec(quiet.stderr)[1]);
    expect(changesIn(scanned)).toBe("put,delete,put");
    expect((await sh("quoratectl undo twice", 128)).stderr).not.toContain("needs a scan");
    for (const { stderr } of [scanned, await sh("quoratectl del twice; quoratectl history twice")])
      expect(stderr).toContain("needs a scan. etcd blocks all writes");
  });

  it("a user whose role covers only the prefix can use all four commands, and go back", async () => {
    write("own.json", { a: "1" });
    await sh(`quoratectl user add root:pw; quoratectl user grant-role root root; quoratectl user add ada:secret; quoratectl role add own
      quoratectl role grant-permission own readwrite own/ --prefix; quoratectl user grant-role ada own; quoratectl auth enable`);
    const ada = "quoratectl --user ada:secret";
    const back = wayBack((await sh(`${ada} import own/ own.json --prune --yes`)).stdout);
    expect(back).toMatch(/^ETCDCTL_ENDPOINTS=\S+ quoratectl undo --revisions \d+ --prefix own\/ --user ada$/);
    const { stdout, stderr } = await sh(`${ada} ls own/; ${ada} export own/; ${ada} history own/ --prefix`);
    expect(stdout).toMatch(/^own\/a\n\{\n {2}"a": "1"\n\}\nREVISION.*\n\d+ +unknown +unknown +put +own\/a +"1"\n/);
    expect(stderr).toContain(program === "quorate" ? "only a user with the role root" : "Unknown for revision");
    const redo = wayBack((await sh(back, 0, "secret\ny\n")).stdout);
    const redone = await sh(redo.replace("--prefix own/", ""), 0, "secret\ny\n");
    expect(redone.stdout).toContain('put    "own/a" = "1"');
    expect(redone.stderr).not.toContain("Warning");
    write("consul.json", [{ key: "own/a", flags: 0, value: btoa("2") }]);
    const refusal = (await sh(`${ada} import own/ consul.json --prune --yes`, 128)).stderr;
    const advised = await sh(/delete nothing: (.*)/.exec(refusal)[1], 0, "secret\ny\n");
    expect(advised.stdout).toContain('put    own/a  "1" -> "2"');
    expect((await sh(wayBack(redone.stdout), 7, "secret\n")).stdout).toContain("it has changed again since");
    await sh(`${wayBack(redone.stdout)} ${/--revisions \d+/.exec(advised.stdout)[0]}`, 0, "secret\ny\n");
    expect((await sh(`${ada} ls own/ -w json`)).stdout).toBe('{"children":[]}\n');
    expect((await sh(`${ada} export ""`, 1)).stderr).toContain("permission denied");
  });
});

test.skipIf(serverCommand("etcd-3.6") === undefined)(
  "history avoids a scan at each member of a large mixed cluster",
  async () => {
    const { endpoints } = await ServerCluster.start(scope, { program: "quorate", members: ["quorate", "etcd-3.6"] });
    const { sh, write } = ctlShell(scope, { ETCDCTL_COMMAND_TIMEOUT: "20s" });
    write("ballast.json", ballast);
    await sh(`quoratectl import b/ ballast.json -y --endpoints ${endpoints[0]}`);
    for (const endpoint of endpoints)
      expect((await sh(`quoratectl history b/k0 --endpoints ${endpoint}`)).stderr).toContain("To scan for them anyway");
  },
);

describe("in a shell", () => {
  let endpoint: string;
  let sh: ReturnType<typeof ctlShell>["sh"];
  let write: ReturnType<typeof ctlShell>["write"];

  beforeAll(async () => {
    [endpoint] = (await ServerCluster.start(scope, { program: "quorate", members: 1 })).endpoints;
    ({ sh, write } = ctlShell(scope, { ETCDCTL_ENDPOINTS: endpoint }));
    write("one.json", { a: "1" });
    write("many.json", numbered(3000));
  });

  test.each([
    ["quoratectl import no/ one.json", 1, "Answer y, or add --yes"],
    ["quoratectl import no/ - < one.json", 1, "Standard input has the file"],
    ["quoratectl import no/ one.json --dry-run --yes", 0, "Nothing was changed"],
    ["quoratectl import no one.json --dry-run", 0, "does not end with a slash, so this includes the key noa"],
    ["echo {} | quoratectl import no/ - --prune --yes", 3, "standard input: line 1: the file is empty"],
    ["true | quoratectl import no/ - --yes", 3, "An export of no keys is `{}`"],
    ["quoratectl import no/ <(echo ' ') --yes", 3, "the input is empty"],
    [": > empty.json; quoratectl import no/ empty.json --check", 3, "empty.json: the input is empty"],
    [": > empty.json; quoratectl import no/ empty.json --yes", 0, "Warning: empty.json: the file has no keys"],
    ["quoratectl export no/ | quoratectl import no/ - --check", 0, "Nothing to import"],
    ["quoratectl import no/ missing.json --yes", 3, "no such file"],
    ['quoratectl import "" one.json --prune --yes', 128, "add --all-keys"],
    ["quoratectl import no/ many.json --yes --max-txn-ops 200", 1, "a lower --max-txn-ops"],
    ["quoratectl import no/ many.json --yes | true", 141, ""],
    ["yes | quoratectl import no/ - --yes", 3, "larger than 256 MiB"],
    ["quoratectl import no/ <(yes) --yes", 3, "larger than 256 MiB"],
    ["quoratectl undo --revisions ''", 128, "a list such as"],
    ["quoratectl undo --revisions 1 2", 128, "without spaces"],
    ["quoratectl undo --revisions 1 --deleted-only", 128, "exclude each other"],
    ["quoratectl export no/ --rev 999999", 1, "in the future"],
    ["quoratectl history no/ -w table", 4, "simple, json"],
  ])("%s exits with %i, and writes nothing", async (line, code, text) => {
    const { stdout, stderr } = await sh(line, code);
    expect(stdout + stderr).toContain(text);
    expect((await sh("quoratectl ls no")).stdout).toBe("");
  });

  test.skipIf(!existsSync("/dev/full"))("an export to a full disk fails", async () => {
    expect((await sh("quoratectl export no/ > /dev/full", 1)).stderr).toBe(
      "Error: write /dev/stdout: no space left on device\n",
    );
  });

  test.each([`"it's \\$(a) b/"`, "$'\\xff\\x1b/'", "-dash/", '""'])(
    "the way back from an import below %s keeps the endpoints, and works in a shell",
    async (prefix) => {
      const before = (await sh('quoratectl get "" --prefix')).stdout;
      const { stdout } = await sh(
        `unset ETCDCTL_ENDPOINTS; quoratectl --endpoints ${endpoint} import -y -w json -- ${prefix} one.json`,
      );
      expect(JSON.parse(stdout)).toMatchObject({ isApplied: true, changes: [{ change: "put", value: "MQ==" }] });
      expect((await sh(`unset ETCDCTL_ENDPOINTS; ${JSON.parse(stdout).undo} --yes`)).stdout).toContain("1 to delete");
      expect((await sh('quoratectl get "" --prefix')).stdout).toBe(before);
    },
  );

  test("the way back reaches the cluster that a variable has named for the import only", async () => {
    const other = await ServerCluster.start(scope, { program: "quorate", members: 1 });
    const there = `ETCDCTL_ENDPOINTS=${other.endpoints[0]} quoratectl`;
    await sh("quoratectl put once/a here");
    await sh(`${wayBack((await sh(`${there} import once/ one.json --yes`)).stdout)} --yes`);
    expect((await sh(`${there} ls once/`)).stdout).toBe("");
    expect((await sh("quoratectl get once/a --print-value-only")).stdout).toBe("here\n");
  });

  test("undo names the cluster as import does, before it asks and if nothing differs", async () => {
    const { stdout } = await sh("quoratectl import named/ one.json --yes");
    const [cluster] = stdout.split("\n");
    const asked = await sh(wayBack(stdout), 0, "y\n");
    expect(asked.stderr).toBe(`${cluster}\n\nApply this plan? [y/N] `);
    expect(await sh(wayBack(stdout))).toMatchObject({
      stdout: "Nothing to undo: no key there still has a change of these revisions.\n",
      stderr: `${cluster}\n`,
    });
  });

  test.each(["shop", "-shop"])(
    "--prune below %s without its slash is refused, and the advised line works",
    async (name) => {
      await sh(`quoratectl put -- ${name}/db v; quoratectl put -- ${name}ping/cart v`);
      const keys = async () => (await sh(`quoratectl get --prefix --keys-only -- ${name}`)).stdout.trim().split(/\n+/);
      const { stderr } = await sh(`quoratectl import --prune -y -- ${name} one.json`, 128);
      expect(await keys()).toEqual([`${name}/db`, `${name}ping/cart`]);
      await sh(/that folder: (.*)/.exec(stderr)?.[1] ?? "false", 0, "y\n");
      expect(await keys()).toEqual([`${name}/a`, `${name}ping/cart`]);
    },
  );

  test("--prune with the file of an export without its slash is refused, and the advised export works", async () => {
    await sh("quoratectl put staging/db new; quoratectl put prod/db old");
    const copy = (from: string) => `quoratectl export ${from} | quoratectl import prod/ - --prune --yes`;
    const keys = async () => (await sh("quoratectl get prod/ --prefix")).stdout;
    expect((await sh(copy("staging"), 128)).stderr).toContain("with a slash at the end of its prefix");
    expect(await keys()).toBe("prod/db\nold\n");
    await sh(copy("staging/"));
    expect(await keys()).toBe("prod/db\nnew\n");
  });

  test("an undo of a prefix names a lock and other keys with a lease, and leaves them", async () => {
    const { revision } = JSON.parse((await sh("quoratectl import busy/ one.json --yes -w json")).stdout);
    const back = `quoratectl undo --prefix busy/ --to-revision ${revision} --yes`;
    const locked = await sh(
      `quoratectl lock busy/job -- sh -ec '${back} >&2; quoratectl get busy/ --prefix --keys-only'`,
    );
    expect(locked.stdout).toMatch(/^busy\/job\/[\da-f]+\n+$/);
    expect(locked.stderr).toMatch(/skip +"busy\/job\/.*a lock/);
    await sh(`quoratectl put busy/new v --lease $(quoratectl lease grant 600 | cut -d' ' -f2)`);
    expect((await sh(back, 7)).stdout).toBe('skip   "busy/new": it has a lease\nNothing was undone.\n');
  });

  test("import, history and undo show each changed line, and the way back leaves other keys", async () => {
    const config = (level, host) => ({ "lines/a": `level: ${level}\n${"same\n".repeat(20)}host: ${host}\n` });
    write("old.json", config("info", "db.prod"));
    write("new.json", config("warn", "db.test"));
    await sh('quoratectl import "" old.json --yes');
    const { stdout } = await sh('quoratectl import "" new.json --yes; quoratectl put orders/1 v');
    for (const text of [stdout, (await sh("quoratectl history lines/a")).stdout])
      expect(text).toMatch(/- level: info\n +\+ level: warn\n.*- host: db.prod\n +\+ host: db.test\n/s);
    expect((await sh(`${wayBack(stdout)} --yes`)).stdout).toMatch(
      /\+ level: info.*\+ host: db.prod.*1 to put, 0 to delete/s,
    );
  });

  test("after an interruption, the same line finishes the import, and the two ways back remove all of it", async () => {
    const line = "quoratectl import cut/ many.json --yes --max-txn-ops 2";
    const { stderr } = await sh(
      `${line} & quoratectl watch cut/k0 --rev 1 -- sh -c "kill $!; kill \\$PPID" || true; wait $!`,
      5,
    );
    expect(stderr).toMatch(/stopped after \d+ of 1500 transactions: it was interrupted/);
    expect(stderr).toMatch(/To go back: .*\n.*Keep this line/);
    const { stdout } = await sh(`${line}; ${line} --check`);
    for (const said of [stderr, stdout]) await sh(`${wayBack(said)} --yes --max-txn-ops 128`);
    expect((await sh("quoratectl ls cut/")).stdout).toBe("");
  });

  test("an export and an import copy each byte", async () => {
    const copied = await sh(String.raw`put() { printf "$2" | quoratectl put "from/$1" > /dev/null; }
      put "" '\xef\xbb\xbfa\r\n'; put __proto__ '\xff\0'; put $'\e\n' '\xc2\x9b\xf0\x9f\x98\x80'; put 007 1.10
      quoratectl export from/ | quoratectl import to/ - --yes > /dev/null
      quoratectl get from/ to0 --hex`);
    const lines = copied.stdout
      .trimEnd()
      .split("\n")
      .map((line) => Buffer.from(line.replaceAll("\\x", ""), "hex").toString("latin1"));
    const pairs = (prefix: string) =>
      lines.flatMap((line, at) => (line.startsWith(prefix) ? [[line.slice(prefix.length), lines[at + 1]]] : []));
    expect(pairs("from/")).toHaveLength(4);
    expect(pairs("to/")).toEqual(pairs("from/"));
  });

  test.skipIf(realBinary("etcdctl-3.7") === undefined)(
    "an import copies binary keys from the output of etcdctl",
    async () => {
      await sh(`quoratectl put $'bin/\\xff' $'\\x1b'; quoratectl put bin/empty ""`);
      expect((await sh("quoratectl export bin/", 1)).stderr).toContain('"bin/\\xff" is not UTF-8');
      await sh(`${realBinary("etcdctl-3.7")} get bin/ --prefix -w json | quoratectl import copy/ - --yes`);
      expect((await sh("quoratectl ls copy/bin/")).stdout).toBe('copy/bin/empty\n"copy/bin/\\xff"\n');
    },
  );
});
