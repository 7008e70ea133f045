/** The commands of both doctors. `@quorate/doctor` has the tests of their rules. */
import { mkdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { encodeStatusResponse, MaintenanceMethods, Status } from "@quorate/api";
import { failed, fakeConnect } from "@quorate/client/testing";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { runCtl } from "./ctl/main.ts";
import { FakeIo } from "./testing/fake-io.ts";
import { quorateutl, Scratch } from "./testing/utl.ts";

const scratch = new Scratch();
afterAll(() => scratch.remove());

/** Doctor also asks over HTTP, so the endpoint is a socket file that does not exist. */
const endpoint = `unix://${scratch.path("socket")}`;
const late = failed(Status.deadlineExceeded, "context deadline exceeded");

async function quoratectl(args, status = late, variables = { ETCDCTL_ENDPOINTS: endpoint }) {
  const connect = fakeConnect({ unary: ({ path }) => (path === MaintenanceMethods.status ? status : late) });
  const io = new FakeIo({ connect, variables });
  return { code: await runCtl(["doctor", ...args], io), out: String(io.output), err: io.errors, ms: io.nowMs() };
}

const statusWith = (errors) => ({
  ok: true,
  message: encodeStatusResponse({ header: { memberId: 1n }, leader: 1n, errors }),
});

test("quoratectl doctor ends with 0 at once if nothing needs action", async () => {
  const { code, out, ms } = await quoratectl(["-w", "json"], statusWith([]));
  expect([code, ms, JSON.parse(out)]).toMatchObject([0, 0, { isHealthy: true, findings: [] }]);
});

test.each([
  [[], 5],
  [["--command-timeout=60s"], 60],
  [["--dial-timeout=1s", "--command-timeout=1s"], 2],
  [["--dial-timeout=7s"], 7],
])("quoratectl doctor %j gives a member up to %i s, looks three times, and ends with 1", async (args, seconds) => {
  // Doctor shortens its pauses by the time that it has waited for an answer.
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.now());
  onTestFinished(() => now.mockRestore());
  const { code, out, ms } = await quoratectl(args);
  expect([code, ms]).toEqual([1, 4000]);
  expect(out).toContain(
    `CRITICAL: the state of the cluster is unknown (no-answer)\n  - ${endpoint}: did not answer within ${seconds} s\n`,
  );
});

test.each([
  ["a variable", [], undefined, `quoratectl --endpoints ${endpoint}`],
  ["flags", [`--endpoints=${endpoint}`, "--user=root:secret"], {}, `quoratectl --endpoints ${endpoint} --user root`],
])(
  "the commands of quoratectl doctor connect as it did with %s, but have no password",
  async (_, args, variables, start) => {
    const { out } = await quoratectl(["-w", "json", ...args], statusWith(["memberID:1 alarm:CORRUPT"]), variables);
    expect(JSON.parse(out)).toMatchObject({
      isHealthy: false,
      findings: [{ steps: [{}, { command: `${start} alarm disarm` }] }],
    });
  },
);

test.each([
  [["dir"], 128, "doctor accepts no arguments"],
  [["-w", "table"], 4, "unsupported output format"],
  [["--endpoints=ftp://a"], 128, "invalid endpoint"],
])("quoratectl doctor %j names the mistake", async (args, code, text) => {
  const variables = args[0].startsWith("--endpoints") ? {} : undefined;
  expect(await quoratectl(args, late, variables)).toMatchObject({ code, out: "", err: expect.stringContaining(text) });
});

test.each([
  [[], 128, /needs a data directory/],
  [["missing"], 128, /missing is not a directory\n$/],
  [["missing\r"], 128, /a carriage return/],
  [[import.meta.filename], 128, /snapshot status/],
  [["--wal-dir=wal", "a", "b"], 128, /--wal-dir belongs to one data directory/],
  [["-w", "table", "."], 4, /unsupported output format/],
])("quorateutl doctor %j names the mistake", async (args, code, text) => {
  expect(await quorateutl("doctor", ...args)).toMatchObject({ code, out: "", err: expect.stringMatching(text) });
});

test("quorateutl doctor names the salvage command for a quarantined folder", async () => {
  const path = scratch.path("old/member.aside-a1");
  mkdirSync(path, { recursive: true });
  const err = expect.stringContaining(`salvage dropped.db --database ${path}/snap/db --wal-dir ${path}/wal\``);
  expect(await quorateutl("doctor", `${path}/`)).toMatchObject({ code: 128, out: "", err });
});

async function restored(name, snapshot, dir = scratch.path(name)) {
  const cluster = "m1=http://m1:2380,m2=http://m2:2380";
  const url = `http://${name}:2380`;
  const flags = [`--name=${name}`, `--initial-cluster=${cluster}`, `--initial-advertise-peer-urls=${url}`];
  const { code, err } = await quorateutl(
    "snapshot",
    "restore",
    snapshot,
    `--data-dir=${dir}`,
    "--skip-hash-check",
    ...flags,
  );
  expect(code, err).toBe(0);
  return dir;
}

async function reportOn(...args) {
  const { summary, findings } = JSON.parse((await quorateutl("doctor", "-w", "json", ...args)).out);
  return [summary.replace(/ director.*/, ""), ...findings.map(({ code, subject }) => `${code} ${subject}`.trim())];
}

const snapshot = scratch.snapshot("etcd-3.4/stage1-before-compaction.snapshot.db");
/** Its name is that of the folder in a data directory. */
const m1 = `${scratch.folder}/member`;
beforeAll(() => restored("m1", snapshot, m1));

test("quorateutl doctor takes the parts of a data directory for the directory, and examines it once", async () => {
  const parts = ["", "/", "/member", "/member/wal", "/member/snap", "/member/snap/db"];
  expect(await reportOn(...parts.map((part) => m1 + part))).toEqual(["1 of 1"]);
});

test("quorateutl doctor compares the keys of two directories, and names each damage", async () => {
  const m2 = await restored("m2", snapshot);
  expect(await reportOn(m1, m2)).toEqual(["2 of 2"]);
  const db = `${m2}/member/snap/db`;
  writeFileSync(db, readFileSync(db, "latin1").replaceAll("bulk/0001", "bulk/000x"), "latin1");
  const empty = scratch.path("empty");
  mkdirSync(empty);
  expect(await reportOn(m1, m2, empty)).toEqual(["2 of 3", "data-differs", `directory-empty ${empty}`]);

  const wal = scratch.path("wal");
  renameSync(`${m2}/member/wal`, wal);
  expect(await reportOn(m2)).toEqual(["0 of 1", `log-missing ${m2}`]);
  expect(await reportOn(m2, `--wal-dir=${wal}`)).toEqual(["1 of 1"]);
  truncateSync(db, 9000);
  expect(await reportOn(m2, `--wal-dir=${wal}`)).toEqual(["0 of 1", `database-damaged ${m2}`]);
  rmSync(db);
  expect(await reportOn(m2, `--wal-dir=${wal}`)).toEqual(["0 of 1", `database-missing ${m2}`]);
});
