/** Compares `quoratectl lock` and `elect` with the real etcdctl. Both tools use the same locks. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ctlOk, realBinary, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { type CtlProcess, startCtl, ToolPair } from "./support/tool-pair.ts";

const scope = new Scope();
afterAll(() => scope.close());

const tools = ["etcd-3.6", "etcdctl-3.6"];

/** Replaces lease IDs and revisions, which differ between runs. */
const unnamed = (text: string): string =>
  text
    .replace(/\b[0-9a-f]{13,20}\b|"key":"\w+=*"|(?<=\\x2f)(\\x3\d|\\x6\d){13,}/g, "ID")
    .replace(/"(\w*revision)":\d+|"(\w*Revision)" : \d+|_REV=\d+/g, "$1$2 N");

describe.skipIf(tools.some((name) => realBinary(name) === undefined))(
  "locks and elections of quoratectl and etcdctl 3.6",
  () => {
    let endpoints: string[] = [];
    const start = (tool: string, ...args: string[]): CtlProcess => startCtl(scope, tool, args, endpoints);
    const real = (...words: string[]): Promise<string> => ctlOk(words, { endpoints, program: "etcdctl-3.6" });

    beforeAll(async () => {
      endpoints = (await ServerCluster.start(scope, { program: "etcd-3.6", members: 3 })).endpoints;
    });

    test.each([
      ["lock"],
      ["lock", "l", "-w", "bogus"],
      ["lock", "l", "--ttl=x"],
      ["elect"],
      ["elect", "a", "b", "c"],
      ["elect", "a"],
      ["elect", "-l", "a", "b"],
      ["elect", "-l", "a", "--", "b"],
      ["elect", "--", "a"],
      ["elect", "-l"],
    ])("quoratectl %s %s %s %s fails like etcdctl", async (...words) => {
      const args = words.filter((word) => word !== undefined);
      const { ours, theirs } = await new ToolPair(scope, args, { endpoints }).end();
      expect(ours.stderr).toBe(theirs.stderr);
      expect(ours.code).toBe(theirs.code);
    });

    const printed = [
      ["lock", "printed"],
      ["elect", "printed", "me"],
      ["--hex", "elect", "printed", "me"],
    ].flatMap((words) => ["simple", "json", "fields"].map((form) => [["-w", form, ...words]] as const));

    test.each([
      ...printed,
      [["elect", "printed", ""]] as const,
      [["elect", "printed", "--", "-me"]] as const,
      [["elect", "--", "printed", "m\u00e9\x01"]] as const,
    ])("quoratectl %j prints the same key as etcdctl, and SIGTERM releases the lock at once", async (words) => {
      const said: unknown[] = [];
      for (const tool of ["quoratectl", "etcdctl-3.6"]) {
        const one = start(tool, ...words);
        await one.wrote(/(lease":\d+|Count" : 1|\n.*\n)/);
        await one.stop("SIGTERM");
        expect(await real("get", "printed/", "--prefix")).toBe("");
        said.push([unnamed(one.stdout), one.stderr, one.exitCode]);
      }
      expect(said[0]).toEqual(said[1]);
    });

    test.each([
      [["sh", "-c", "env | grep ^ETCD_LOCK | sort; echo x >&2; exit 7"]],
      [["true"]],
      [["no-such-program"]],
      [["/etc/passwd"]],
      [[""]],
      [["sh", "-c", "kill -9 $$"]],
    ])("quoratectl lock runs %j and exits like etcdctl", async (command) => {
      const said: unknown[] = [];
      for (const tool of ["quoratectl", "etcdctl-3.6"]) {
        const one = start(tool, "lock", "running", "--", ...command);
        await one.closed();
        said.push([unnamed(one.stdout), one.stderr, one.exitCode]);
      }
      expect(said[0]).toEqual(said[1]);
    });

    test("commands under the same lock never run at the same time, with any mix of quoratectl and etcdctl", async () => {
      const folder = join(scope.dir("lock"), "inside");
      const inside = `mkdir ${folder} || echo CLASH; sleep 0.05; rmdir ${folder}; echo done`;
      const others = ["etcdctl-3.4", "etcdctl-3.5", "etcdctl-3.6", "etcdctl-3.7"].filter(
        (name) => realBinary(name) !== undefined,
      );
      const all = Array.from({ length: 12 }, (_, i) =>
        start(
          i % 2 === 0 ? "quoratectl" : (others[i % others.length] as string),
          "lock",
          "shared",
          "sh",
          "--",
          "-c",
          inside,
        ),
      );
      await Promise.all(all.map((one) => one.closed()));
      expect(all.map(({ stdout, stderr, exitCode }) => [stdout, stderr, exitCode])).toEqual(
        all.map(() => ["done\n", "", 0]),
      );
    });

    test("quoratectl lock stops its command when the lease of the lock is revoked", async () => {
      const one = start(
        "quoratectl",
        "lock",
        "lost",
        "--ttl=2",
        "--",
        "sh",
        "-c",
        "echo $ETCD_LOCK_KEY; exec sleep 60",
      );
      const [, lease = ""] = await one.wrote(/lost\/(\S+)\n/);
      await real("lease", "revoke", lease);
      await one.closed();
      expect([one.exitCode, one.stderr]).toEqual([1, expect.stringMatching(/^Error: session expired\n/)]);
    });

    test.skipIf(!existsSync("/proc")).each([
      ["needs a second to stop", "trap 'sleep 1; exit' TERM"],
      ["ignores SIGTERM", "trap '' TERM"],
    ])("after SIGTERM, the next holder waits for a child of the script that %s", async (_, trap) => {
      const log = join(scope.dir("lock"), "log");
      const job = `${trap}; echo started; for i in $(seq 300); do echo first >> ${log}; sleep 0.1; done`;
      const first = start("quoratectl", "lock", "job", "--", "sh", "-c", 'sh -c "$0"; echo done', job);
      await first.wrote(/started/);
      const after = `echo second >> ${log}; sleep 0.5; tail -n 1 ${log}`;
      const second = start("etcdctl-3.6", "lock", "job", "--", "sh", "-c", after);
      await first.stop("SIGTERM");
      await second.closed();
      expect([first.exitCode, second.stdout]).toEqual([255, "second\n"]);
    });

    const isRunning = (pid: string): boolean =>
      existsSync(`/proc/${pid}`) && !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "latin1"));

    test.skipIf(!existsSync("/proc")).each([
      ["lock", "deleted", "--ttl=5"],
      ["elect", "deleted", "me"],
    ])("quoratectl %s stops its command and an orphan of it when its key is deleted", async (...words) => {
      const one = start("quoratectl", ...words, "--", "sh", "-c", "(sleep 60 & echo $$ $!); exec sleep 60");
      const [, ...pids] = await one.wrote(/(\d+) (\d+)\n/);
      expect(pids.map(isRunning)).toEqual([true, true]);
      await real("del", "deleted/", "--prefix");
      await one.closed();
      expect([one.exitCode, one.stderr]).toEqual([1, expect.stringMatching(/session expired\nThe key .* was deleted/)]);
      expect(pids.map(isRunning)).toEqual([false, false]);
    });

    test.skipIf(!existsSync("/proc")).each(["SIGHUP", "SIGQUIT", "SIGALRM"] as const)(
      "after %s, quoratectl lock stops its command, and releases the lock",
      async (signal) => {
        const one = start("quoratectl", "lock", "signalled", "--", "sh", "-c", "sleep 60 & echo $$ $!; wait");
        const [, ...pids] = await one.wrote(/(\d+) (\d+)\n/);
        await one.stop(signal);
        expect([one.exitCode, ...pids.map(isRunning)]).toEqual([255, false, false]);
        expect(await real("get", "signalled/", "--prefix")).toBe("");
      },
    );

    test.skipIf(!existsSync("/proc"))(
      "quoratectl lock stops the jobs of a script that a signal has ended",
      async () => {
        const one = start("quoratectl", "lock", "left", "--", "sh", "-c", "sleep 60 & echo $!; kill -9 $$");
        const [, pid = ""] = await one.wrote(/(\d+)\n/);
        await one.closed();
        expect([one.exitCode, isRunning(pid)]).toEqual([255, false]);
      },
    );

    test("an interrupted quoratectl lock leaves the queue, like etcdctl", async () => {
      const holder = start("etcdctl-3.6", "lock", "line");
      await holder.wrote(/line\/.*\n\n/);
      for (const tool of ["quoratectl", "etcdctl-3.6"]) {
        const waiter = start(tool, "lock", "line");
        await waitFor(
          "two clients in the queue",
          async () => (await real("get", "line/", "--prefix", "--keys-only")).split("/").length > 2,
        );
        await waiter.stop("SIGINT");
        expect([waiter.stdout, waiter.stderr, waiter.exitCode]).toEqual(["", "Error: context canceled\n", 1]);
        expect((await real("get", "line/", "--prefix", "--keys-only")).split("/").length).toBe(2);
      }
      await holder.stop("SIGTERM");
    });

    test("quoratectl and etcdctl take part in the same election, and both print each leader", async () => {
      const listeners = ["quoratectl", "etcdctl-3.6"].map((tool) => start(tool, "elect", "-l", "chair"));
      let order = "";
      let leader: CtlProcess | undefined;
      for (const tool of ["quoratectl", "etcdctl-3.6", "quoratectl"]) {
        const next = start(tool, "elect", "chair", `${tool}-${order.length}`);
        if (leader !== undefined) {
          await waitFor(
            "a second candidate",
            async () => (await real("get", "chair/", "--prefix", "--keys-only")).split("/").length > 2,
          );
          expect(next.stdout).toBe("");
          await leader.stop("SIGTERM");
          expect([leader.stderr, leader.exitCode]).toEqual(["", 0]);
        }
        order += (await next.wrote(/chair\/\S+\n\S+\n/))[0];
        for (const listener of listeners) await waitFor("the new leader", () => listener.stdout === order);
        leader = next;
      }
      for (const one of [...listeners, leader as CtlProcess]) {
        await one.stop("SIGINT");
        expect([one.stderr, one.exitCode]).toEqual(["", 0]);
      }
    });
  },
);
