import {
  ClusterMethods,
  decodeMemberRemoveRequest,
  encodeMemberListResponse,
  encodeStatusResponse,
  MaintenanceMethods,
} from "@quorate/api";
import { toMemberId } from "@quorate/base";
import { fakeConnect } from "@quorate/client/testing";
import { expect, test } from "vitest";
import { FakeIo } from "../testing/fake-io.ts";
import { runCtl } from "./main.ts";

const members = ["m1", "db1", "twin", "twin", "", "11"].map((name, at) => ({
  id: toMemberId(BigInt(0x11 + at)),
  name,
  peerUrls: [`http://h:${at}`],
  clientUrls: [],
  isLearner: false,
}));

/** Runs quoratectl. Returns the IDs in its changes, which all have the ID in their first field. */
async function run(...args: string[]): Promise<{ exitCode: number; errors: string; changed: bigint[] }> {
  const changed: bigint[] = [];
  const connect = fakeConnect({
    unary({ path, message }) {
      if (path === ClusterMethods.memberList) return { ok: true, message: encodeMemberListResponse({ members }) };
      if (path === MaintenanceMethods.status) {
        const header = { clusterId: 1n as never, memberId: toMemberId(1n), revision: 1, raftTerm: 1 };
        return { ok: true, message: encodeStatusResponse({ header, leader: header.memberId }) };
      }
      changed.push(decodeMemberRemoveRequest(message).id);
      return { ok: true, message: new Uint8Array() };
    },
  });
  const io = new FakeIo({ connect });
  return { exitCode: await runCtl(args, io), errors: io.errors, changed };
}

test.each([["member remove"], ["member promote"], ["member update --peer-urls=http://h:9"], ["move-leader"]])(
  "quoratectl %s takes a name, also one that looks like an ID, or an ID",
  async (command) => {
    for (const [word, id] of Object.entries({ m1: 0x11n, db1: 0x12n, 15: 0x15n, "0000000000000011": 0x11n })) {
      expect(await run(...command.split(" "), word)).toEqual({ exitCode: 0, errors: "", changed: [id] });
    }
  },
);

test.each([
  ["twin", /"twin" means 2 members.*\n {2}13 .*\n {2}14 /s],
  ["11", /"11" means 2 members.*filled with zeros/s],
  ["m9", /No member has the name "m9".*11 {2}"m1".*15 {2}\(no name until it starts\)/s],
  ["", /No member has the name ""/],
])("quoratectl member remove %j changes nothing and lists the candidates", async (word, text) => {
  expect(await run("member", "remove", word)).toEqual({
    exitCode: 128,
    errors: expect.stringMatching(text),
    changed: [],
  });
});
