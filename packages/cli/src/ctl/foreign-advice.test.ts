import { encodeMemberListResponse, encodeStatusResponse, MaintenanceMethods, newMember } from "@quorate/api";
import { fakeConnect } from "@quorate/client/testing";
import { expect, test } from "vitest";
import { withoutForeignUrls } from "./foreign-advice.ts";

const adviceAt = (endpoint) => `Run \`quoratectl --endpoints ${endpoint} defrag\`.`;
const advice = adviceAt("http://m1:2379");

test.each([
  ["its advertised address", "m1:2379", 1, 9, advice, 0],
  ["a balancer", "other:1", 1, 5, advice, 4],
  ["a mapped port of its only member", "other:1", 1, 9, adviceAt("other:1"), 4],
  ["a mapped port of one of two members", "other:1", 2, 9, expect.stringMatching(/\nFrom this machine, another/), 4],
])(
  "the advice of a store that is called at %s leads to that store",
  async (_, endpoint, count, revision, text, calls) => {
    const members = [1, 2].slice(0, count).map((number) => ({
      ...newMember(),
      id: BigInt(number),
      peerUrls: [`http://m${number}:2380`],
      clientUrls: [`http://m${number}:2379`],
    }));
    let callCount = 0;
    const connect = fakeConnect({
      unary: (call) => {
        callCount += 1;
        const header = {
          clusterId: 7n,
          memberId: 1n,
          raftTerm: 2,
          revision: call.endpoint === endpoint ? 5 : revision,
        };
        const encode = call.path === MaintenanceMethods.status ? encodeStatusResponse : encodeMemberListResponse;
        return { ok: true, message: encode({ header, members }) };
      },
    });
    const options = { endpoints: [endpoint], followMembers: false, connect };
    expect([await withoutForeignUrls(advice, [endpoint], async () => options), callCount]).toEqual([text, calls]);
  },
);
