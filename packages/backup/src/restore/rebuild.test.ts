/** Real files, without a cluster. Revision N puts the value N into the key `k` at the time N. */
import { createHash } from "node:crypto";
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { authpb, decodeKeyValue, encodeKeyValue } from "@quorate/api";
import { ClientError, Status } from "@quorate/client";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { afterEach, beforeEach, expect, test } from "vitest";
import { allKeys } from "@quorate/keys";
import { mergedSegmentsMax, Merger } from "../agent/merger.ts";
import { addRevision, authStateOf, liveKeys, databaseTail, withDatabase } from "../format/database.ts";
import { encodeChanges, type Events, type Recorded } from "../format/events.ts";
import { setupDigest } from "../format/setup.ts";
import { digestOf, timelineName, noMark } from "../format/names.ts";
import { openTarget, type BackupTarget } from "../target.ts";
import type { RestoreRequest } from "./point.ts";
import { exportSnapshot } from "./export.ts";
import { checkSegments } from "./verify-segments.ts";
import { rebuild } from "./rebuild.ts";
import { spansWithUsers } from "./user-changes.ts";
import { verifyTarget } from "./verify.ts";

const timeline = timelineName(1, "a");
const work = { signal: new AbortController().signal, onProgress: () => undefined };
let dir: string;
let target: BackupTarget;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), "quorate-rebuild-"));
  target = await openTarget(dir, {});
  await target.begin(timeline);
});
afterEach(() => rmSync(dir, { recursive: true }));

function recorded(revision: number): Recorded {
  const row = encodeKeyValue({ key: Buffer.from("k"), value: Buffer.from(`${revision}`), modRevision: revision });
  return { revision, atMs: revision, isLate: false, changes: encodeChanges([{ isDeletion: false, row }]) };
}

function eventsFrom(first: number, last: number): Events {
  const revisions = Array.from({ length: last - first + 1 }, (_, at) => recorded(first + at));
  return { previous: digestOf(recorded(first - 1).changes), snapshotMs: 0, leases: new Map(), revisions };
}

const events = async (first: number, last: number, more: Partial<Events> = {}): Promise<string> =>
  join(dir, (await target.writeEvents(timeline, { ...eventsFrom(first, last), ...more })).path);

interface Access {
  authRevision: number;
  /** The password, and then the roles. */
  users: Record<string, string[]>;
  /** The range that each role reads. */
  roles: Record<string, string>;
}

function putAccess({ batch }, { authRevision, users, roles }: Access): void {
  const put = (bucket, key, row) => batch.put(batch.createBucket(Buffer.from(bucket)), Buffer.from(key), row);
  put("auth", "authEnabled", Uint8Array.of(1));
  put("auth", "authRevision", Uint8Array.of(0, 0, 0, 0, 0, 0, 0, authRevision));
  for (const [name, [password, ...own]] of Object.entries(users))
    put("authUsers", name, authpb.encodeUser({ name: Buffer.from(name), password: Buffer.from(password), roles: own }));
  for (const [name, range] of Object.entries(roles))
    put("authRoles", name, authpb.encodeRole({ name: Buffer.from(name), keyPermission: [permission(`0 ${range}`)] }));
}

function permission(text: string) {
  const [type, key, end = ""] = text.split(" ");
  return { permType: Number(type), key: Buffer.from(key), rangeEnd: Buffer.from(end) };
}

const exportedAccess = () =>
  withDatabase(join(dir, "out.db"), "read", ({ batch }) => {
    const lines: string[] = [];
    const each = (bucket, text) =>
      batch.range(
        Buffer.from(bucket),
        Buffer.of(),
        undefined,
        (key, row) => void lines.push(`${Buffer.from(key).toString()} ${text(Buffer.from(row))}`),
      );
    each(
      "authUsers",
      (row) => `${Buffer.from(authpb.decodeUser(row).password).toString()} [${authpb.decodeUser(row).roles.join()}]`,
    );
    each("authRoles", (row) =>
      authpb
        .decodeRole(row)
        .keyPermission.map(({ key, rangeEnd }) => `${Buffer.from(key).toString()}-${Buffer.from(rangeEnd).toString()}`),
    );
    return lines;
  });

async function snapshot(revision: number, setup = noMark, access?: Access): Promise<string> {
  const path = join(dir, `${revision}.db`);
  const tail = await withDatabase(path, "write", (database) => {
    for (const name of ["key", "meta", "lease", "auth", "authUsers", "authRoles"])
      database.batch.createBucket(Buffer.from(name));
    addRevision(database, recorded(revision), new Map());
    if (access !== undefined) putAccess(database, access);
    return databaseTail(database);
  });
  const bytes = readFileSync(path);
  const facts = { kind: "snapshot", ...tail, lastMs: revision, lostFrom: 0, bytes: bytes.length, setup } as const;
  return join(dir, await target.write(timeline, facts, [bytes], createHash("sha256").update(bytes).digest()));
}

/** Returns the value of `k` and the warnings, or the error. */
async function exported(request: RestoreRequest = {}, from = target): Promise<string> {
  const path = join(dir, "out.db");
  try {
    const { warnings } = await exportSnapshot(from, request, path, work);
    const valueOf = (row: Uint8Array): string => Buffer.from(decodeKeyValue(row).value).toString();
    const keys = await withDatabase(path, "read", (database) => liveKeys(database, [allKeys], valueOf));
    return [keys.get("k"), ...warnings].join("; ");
  } catch (error) {
    return `${error.message}. ${error.advice}`;
  }
}

function flipped(bytes: Buffer): Buffer {
  bytes[bytes.length - 12] ^= 1;
  return bytes;
}

test("an export removes the temporary file of a killed one", async () => {
  await snapshot(2);
  writeFileSync(join(dir, "out.db.0123abcd-000000-1.part"), "");
  utimesSync(join(dir, "out.db.0123abcd-000000-1.part"), 1, 1);
  expect(await exported()).toMatch(/^2\b/);
  expect(readdirSync(dir).join()).not.toContain(".part");
});

const named = /events-0+5-0+7-\S+ is cut or altered/;

test.each([
  ["missing", (path) => rmSync(path), /the segment with revision 5 is missing/],
  ["empty", (path) => truncateSync(path), named],
  ["cut", (path) => truncateSync(path, 40), named],
  ["altered", (path) => writeFileSync(path, flipped(readFileSync(path))), named],
  ["altered and packed again", (path) => writeFileSync(path, gzipSync(flipped(gunzipSync(readFileSync(path))))), named],
  ["renamed", (path) => renameSync(path, path.replace("-5-7-", "-6-7-")), named],
])(
  "a segment that is %s is named with the last good revision, until another one has its events",
  async (_how, harm, text) => {
    await Promise.all([snapshot(2), events(3, 4), events(8, 9)]);
    harm(await events(5, 7));
    expect(await exported({ revision: 4 })).toBe("4");
    const before = readFileSync(join(dir, "out.db"));
    for (const request of [{}, { revision: 5 }, { atMs: 6 }, { atMs: 8 }]) {
      const said = await exported(request);
      expect(said).toMatch(text);
      expect(said).toContain("can be restored is 4,");
    }
    expect(before.equals(readFileSync(join(dir, "out.db")))).toBe(true);
    expect(readdirSync(dir).join()).not.toContain(".part");
    await Promise.all([events(4, 6), events(7, 8)]);
    expect(await exported()).toMatch(/^9\b/);
    expect(await exported({ atMs: 6 })).toMatch(/^6\b/);
  },
);

test("an older snapshot replaces a damaged or missing one only if the events say that its users still fit", async () => {
  await Promise.all([snapshot(2), events(3, 6), events(7, 9, { snapshotMs: 5 })]);
  const newer = await snapshot(5, digestOf("other users"));
  expect(await exported()).toBe("9");
  truncateSync(newer, 100);
  expect(await exported({ revision: 5 })).toContain("The last safe revision is 2.");
  rmSync(newer);
  expect(await exported()).toMatch(
    /^9; the snapshot of .* is lost; the agent could not check the users after revision 2/,
  );
  const revisions = eventsFrom(3, 10).revisions.map((one) => ({ ...one, users: "off" }));
  await events(3, 10, { snapshotMs: 5, revisions });
  expect(await exported()).toMatch(/^10; the snapshot of .* is lost$/);
});

test("keys from after a change of users are exported only with the rights that both snapshots have", async () => {
  await snapshot(2, noMark, { authRevision: 7, users: { ada: ["old", "r"], eve: ["e", "r"] }, roles: { r: "a m" } });
  const told = ["7", "", "7", "", "9"];
  await events(3, 7, { revisions: told.map((users, at) => ({ ...recorded(at + 3), users })) });
  expect(await exported({ revision: 5 })).toMatch(/^5; no intact snapshot has the changes of users/);
  expect(await exportedAccess()).toEqual(["ada old [r]", "eve e [r]", "r a-m"]);
  expect(await exported({ revision: 4 })).toMatch(/^4; no intact snapshot has the changes of users/);
  for (const request of [{}, { revision: 6 }, { atMs: 7 }])
    expect(await exported(request)).toContain("The last safe revision is 5.");
  // Undo and verify need only the keys.
  expect(await rebuild(target, (await target.timelines())[0], {}, join(dir, "keys.db"), work)).toMatchObject({
    revision: 7,
    warnings: [],
  });

  const users = { ada: ["new", "r", "s"], bob: ["b", "r"] };
  await snapshot(9, noMark, { authRevision: 12, users, roles: { r: "c z", s: "m z" } });
  expect(await exported({ revision: 7 })).toMatch(/^7; .* left out: user ada, user bob, role r, role s; /);
  expect(await exportedAccess()).toEqual(["ada new [r]", "r c-m"]);
});

const lostCluster = {
  endpoints: ["a:1"],
  range: () => Promise.reject(new ClientError(Status.unavailable, "gone", "")),
};

// The snapshot has the users "7" at revision 2, and the answers begin with revision 3.
test.each([
  ["7 7 - -", "2-6"],
  ["- -", "2-4"],
  ["7 - 7 -", "2-6"],
  ["7 - 9 -", "2-3 !4-6"],
  ["9 -", "2-2 !3-4"],
  ["7 9 off", "2-3 !4-4 5-5"],
])("a restore, list and verify agree if the agent's checks of users have given %j", async (answers, expected) => {
  await snapshot(2, noMark, { authRevision: 7, users: { ada: ["a"] }, roles: {} });
  for (const [at, users] of answers.split(" ").entries())
    await events(at + 3, at + 3, { revisions: [{ ...recorded(at + 3), users: users.replace("-", "") }] });
  const spans = await spansWithUsers(target, (await target.timelines())[0], work);
  const mark = (state) => (state === "usersChanged" ? "!" : "");
  expect(spans.map(({ state, first, last }) => `${mark(state)}${first}-${last}`).join(" ")).toBe(expected);
  for (const { state, first, last } of spans) {
    for (let revision = first; revision <= last; revision++)
      expect(await exported({ revision })).toMatch(
        state === "restorable" ? new RegExp(`^${revision}\\b`) : `The last safe revision is ${first - 1}.`,
      );
  }
  const errors = (await verifyTarget(target, lostCluster, work)).filter(({ level }) => level === "error");
  const refusals = spans.at(-1).state === "restorable" ? [] : [await exported()];
  expect(errors.map(({ text }) => text)).toEqual(refusals);
});

test("list reads no snapshot if its name shows that the users are the same", async () => {
  truncateSync(await snapshot(2, setupDigest({ enabled: true, authRevision: 7 }, [])));
  await events(3, 3, { revisions: [{ ...recorded(3), users: "7" }] });
  expect(await spansWithUsers(target, (await target.timelines())[0], work)).toMatchObject([{ first: 2, last: 3 }]);
});

test("a restore to an earlier time takes the limits of the newest snapshot, and names what no snapshot has", async () => {
  await snapshot(2, noMark, { authRevision: 7, users: { ada: ["old", "r"], eve: ["e", "r"] }, roles: { r: "a m" } });
  const told = (first, ...answers) =>
    events(first, first, { revisions: answers.map((users, at) => ({ ...recorded(first + at), users })) });
  await told(3, "7", "9");
  const newest = await snapshot(4, digestOf("9"), {
    authRevision: 9,
    users: { ada: ["new", "r"] },
    roles: { r: "a m" },
  });
  for (const request of [{ revision: 2 }, { revision: 3 }, { atMs: 3 }]) {
    expect(await exported(request)).toMatch(
      /^[23]; user ada has the password that was set later.*; user eve is left out/,
    );
    expect(await exportedAccess()).toEqual(["ada new [r]", "r a-m"]);
    expect(await withDatabase(join(dir, "out.db"), "read", authStateOf)).toEqual({ enabled: true, authRevision: 9 });
  }
  expect(await exported()).toBe("4");
  await told(5, "10");
  expect(await exported({ revision: 4 })).toMatch(/^4; no intact snapshot has the changes of users after/);
  truncateSync(newest, 100);
  expect(await exported({ revision: 2 })).toMatch(/^2; no intact snapshot has the changes of users after/);
});

test("a restore to an earlier time needs the secret key of the newest snapshot, or a target without that snapshot", async () => {
  await Promise.all([snapshot(2), events(3, 3)]);
  const [identity, other] = [await generateX25519Identity(), await generateX25519Identity()];
  target = await openTarget(dir, {}, { recipients: [await identityToRecipient(identity)], identities: other });
  const newest = await snapshot(3);
  expect(await exported({ revision: 2 })).toContain("could revive logins");
  expect(await exported({ revision: 2 }, await openTarget(dir, {}, { identities: identity }))).toBe("2");
  rmSync(newest);
  expect(await exported({ revision: 2 })).toBe("2");
});

test("events of another timeline are not joined to a segment with the same revisions", async () => {
  await Promise.all([snapshot(2), events(3, 4), events(5, 6, { previous: digestOf("a fork") })]);
  expect(await exported()).toContain("continues another revision 4");
});

test("a time gives the last revision before it, and a warning if no agent was following then", async () => {
  await Promise.all([
    snapshot(2),
    events(3, 5),
    events(6, 6, { revisions: [{ ...recorded(6), atMs: 50, isLate: true }] }),
  ]);
  expect(await exported({ atMs: 1 })).toContain("the backup begins after");
  expect([await exported({ atMs: 2 }), await exported({ atMs: 4 })]).toEqual(["2", "4"]);
  expect(await exported({ atMs: 49 })).toMatch(/^5; no agent was following when revision 6/);
  expect(await exported({ atMs: 60 })).toMatch(/^6; this timeline has no write after/);
});

const future = 4_000_000_000;

test.each([
  ["has jumped ahead and back", [10, -7200, 30, 40], 35, /^5$/],
  ["has just jumped", [10, -7200, 30, 40], 25, /^3; .*its clock had jumped/],
  ["was far ahead, and was then corrected", [10, future, 30, 40], 35, /^5$/],
  ["is far ahead", [10, future], 25, /a clock was wrong: revision 4.* than yours is 3/],
  ["was ahead at the next write", [10, 7200, 30, 40], 25, /a clock was wrong: revision 4/],
  ["was set back", [100, 200, 30, 40], 150, /a clock was wrong: revision 4.* than yours is 6/],
  ["was corrected by a little", [10, 33, 30, 40], 31, /^5$/],
])("a time gives the right state or an error if the clock %s", async (_how, times, wanted, expected) => {
  await snapshot(2);
  // In seconds, from revision 3 on. A negative one is late.
  for (const [at, time] of times.entries())
    await events(at + 3, at + 3, {
      revisions: [{ ...recorded(at + 3), atMs: Math.abs(time) * 1000, isLate: time < 0 }],
    });
  expect(await exported({ atMs: wanted * 1000 })).toMatch(expected);
});

test("small segments replace a damaged merged one, although a folded listing has left them out", async () => {
  const [merged] = await Promise.all([events(3, 4), snapshot(2), events(3, 3), events(4, 4)]);
  truncateSync(merged, 20);
  const [listed] = await target.timelines({ foldStep: 1 });
  expect(listed.segments).toHaveLength(2);
  expect(await rebuild(target, listed, {}, join(dir, "out.db"), work)).toMatchObject({ revision: 4 });
});

test("merged segments replace small ones, and a reader with an older listing finds them", async () => {
  await snapshot(2);
  const errors: unknown[] = [];
  const merger = new Merger(target, timeline, (error) => errors.push(error));
  const paths: string[] = [];
  for (let at = 3; at <= 3 + 2 * mergedSegmentsMax; at++)
    paths.push((await target.writeEvents(timeline, eventsFrom(at, at))).path);
  const [listed] = await target.timelines();
  for (const [at, path] of paths.entries()) {
    merger.add(eventsFrom(at + 3, at + 3), path);
    await merger.whenIdle();
  }
  expect([errors, readdirSync(join(dir, timeline)).length]).toEqual([[], 4 + mergedSegmentsMax]);
  expect(await rebuild(target, listed, { atMs: 77 }, join(dir, "old.db"), work)).toMatchObject({
    revision: 77,
    warnings: [],
  });
  expect(await exported()).toBe(`${3 + 2 * mergedSegmentsMax}`);
});

test("an encrypted target needs its secret key, and shows damage", async () => {
  const identity = await generateX25519Identity();
  const other = await generateX25519Identity();
  target = await openTarget(dir, {}, { recipients: [await identityToRecipient(identity)] });
  const [, path] = await Promise.all([snapshot(2), events(3, 4)]);
  expect(await exported()).toContain("is encrypted. Name the file");
  expect(await exported({}, await openTarget(dir, {}, { identities: other }))).toContain("fits no key in --identity");
  const stranger = await openTarget(dir, {}, { identities: other });
  expect(await checkSegments(stranger, (await stranger.timelines())[0], work)).toEqual([
    { level: "error", text: expect.stringContaining("2 segments were not checked, because they fit no key") },
  ]);
  const reader = await openTarget(dir, {}, { identities: `# keys\r\n${other}\r\n${identity}\r\n` });
  expect(await exported({}, reader)).toBe("4");
  writeFileSync(path, flipped(readFileSync(path)));
  expect(await exported({}, reader)).toMatch(/is cut or altered.*can be restored is 2,/);
});

test("a target of an unknown format is refused, and the advice for a lost format file works", async () => {
  await snapshot(2);
  const path = join(dir, "quorate-backup.json");
  writeFileSync(path, '{"format":2}');
  expect(await exported()).toContain("unknown format 2");
  rmSync(path);
  writeFileSync(path, /\{.*\}/.exec(await exported())?.[0] ?? "");
  expect(await exported()).toBe("2");
});

test("a stored target of format 1 stays readable", async () => {
  const stored = await openTarget(join(import.meta.dirname, "../testdata/format-1"), {});
  expect([await exported({ revision: 2 }, stored), await exported({}, stored)]).toEqual(["in the snapshot", "leased"]);
  expect(await exported({ revision: 3 }, stored)).toBe("");
});
