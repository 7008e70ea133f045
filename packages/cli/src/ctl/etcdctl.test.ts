/**
 * Runs each case in quoratectl and compares requests and output byte by byte with a recording of the real etcdctl 3.6
 * (`fixtures/etcdctl-3.6.json`). If the real tool is installed, it also checks the recording. `RECORD=1` writes a new
 * recording.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { ClusterMethods, encodeMemberListResponse, MaintenanceMethods } from "@quorate/api";
import { type Connect, grpcConnect } from "@quorate/client";
import { failed, fakeConnect } from "@quorate/client/testing";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { existsSync } from "node:fs";
import { type Case, cases } from "../testing/cases.ts";
import { FakeIo } from "../testing/fake-io.ts";
import {
  normalize,
  printable,
  type Recording,
  recordCase,
  replier,
  ScriptedServer,
  shownEndpoint,
} from "../testing/record.ts";
import { runCtl } from "./main.ts";

const fixture = fileURLToPath(new URL("../../fixtures/etcdctl-3.6.json", import.meta.url));
const real = fileURLToPath(new URL("../../../../.peers/bin/etcdctl-3.6", import.meta.url));

/** quoratectl reads the member list first if the argument can be a name. etcdctl takes only IDs. */
function canNameMember({ args }: Case): boolean {
  const word = /^(?:member (?:remove|update|promote)|move-leader) (\S+)/.exec(args.join(" "))?.[1];
  return word !== undefined && word.length !== 16;
}

function ourReplier(one: Case): ReturnType<typeof replier> {
  const list = { [ClusterMethods.memberList]: [{ message: encodeMemberListResponse({}) }] };
  return replier(canNameMember(one) ? { ...one, replies: { ...one.replies, ...list } } : one);
}

/** etcdctl 3.6.14 prints the term of a status twice in the format `fields`. Later releases have corrected that. */
const withOneTerm = (recording: Recording): Recording => ({
  ...recording,
  stdout: recording.stdout.replaceAll(/(?<="RaftIndex" : \d+\n)"RaftTerm" : \d+\n/g, ""),
});

/** Returns the recording together with what names add: one request before, and an explanation after the error. */
function expected(at: number, one: Case): Recording | undefined {
  const recording = recorded[at] && withOneTerm(recorded[at]);
  if (recording === undefined || !canNameMember(one)) return recording;
  const word = /parsing ("\w+")/.exec(recording.stderr)?.[1];
  const explanation = `No member has the name ${word}. Give the name or the ID of one of these:\n`;
  // A follower is asked too, because its refusal says where the leader is.
  const toFollower = recording.stderr.includes("no leader endpoint") ? [`${MaintenanceMethods.moveLeader} 08b424`] : [];
  return {
    ...recording,
    requests: [`${ClusterMethods.memberList} `, ...recording.requests, ...toFollower],
    stderr: recording.stderr + (word === undefined ? "" : explanation),
  };
}

/** Runs quoratectl in this process with `connect`. */
async function runWith(connect: Connect, endpoint: string, one: Case): Promise<Omit<Recording, "requests">> {
  const io = new FakeIo({ connect, ...(one.stdin === undefined ? {} : { stdin: one.stdin }) });
  const exitCode = await runCtl([`--endpoints=${endpoint}`, ...one.args], io);
  const stdout = normalize(printable(io.output), endpoint);
  return { args: one.args, stdout, stderr: normalize(io.errors, endpoint), exitCode };
}

/** Runs quoratectl without a network. */
async function runOurs(one: Case): Promise<Recording> {
  const requests: string[] = [];
  const answer = ourReplier(one);
  const connect = fakeConnect({
    unary({ path, message }) {
      requests.push(`${path} ${Buffer.from(message).toString("hex")}`);
      const reply = answer(path);
      return reply.status === undefined ? { ok: true, message: reply.message } : failed(reply.status, reply.text);
    },
  });
  return { ...(await runWith(connect, shownEndpoint, one)), requests };
}

const recorded: readonly Recording[] = existsSync(fixture)
  ? (JSON.parse(readFileSync(fixture, "utf8")) as Recording[])
  : [];

describe("quoratectl and etcdctl 3.6", () => {
  test("the recording of etcdctl 3.6 contains all cases", () => {
    expect(recorded.map((one) => one.args)).toEqual(cases.map((one) => one.args));
  });

  test.each(cases.map((one, at) => [at, one.args.join(" "), one] as const))(
    "quoratectl sends and prints the same bytes as etcdctl 3.6, case %i: %s",
    async (at, _title, one) => {
      expect(await runOurs(one)).toEqual(expected(at, one));
    },
  );
});

describe("quoratectl over sockets", () => {
  const server = new ScriptedServer();
  let port = 0;
  beforeAll(async () => {
    port = await server.start();
  });
  afterAll(() => server.close());

  test("quoratectl sends and prints the same bytes over real sockets", async () => {
    for (const [at, one] of cases.entries()) {
      server.requests.length = 0;
      server.answer = ourReplier(one);
      const run = await runWith(grpcConnect, `127.0.0.1:${port}`, one);
      expect({ ...run, requests: [...server.requests] }).toEqual(expected(at, one));
    }
  });
});

describe.skipIf(!existsSync(real))("the recording of etcdctl 3.6", () => {
  const server = new ScriptedServer();
  let port = 0;
  beforeAll(async () => {
    port = await server.start();
  });
  afterAll(() => server.close());

  test("the recording equals the output of the installed etcdctl 3.6", async () => {
    const fresh: Recording[] = [];
    for (const one of cases) fresh.push(await recordCase(real, one, server, port));
    if (process.env["RECORD"] === "1") writeFileSync(fixture, `${JSON.stringify(fresh, undefined, 1)}\n`);
    else expect(fresh).toEqual(recorded);
  });
});
