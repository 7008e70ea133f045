import { encodeApplyRequest, newMemberEdit } from "@quorate/api";
import { expect, test, vi } from "vitest";
import { toJson } from "@quorate/datadir";
import { MachineSet } from "../testing/site.ts";

const edits = [{ ...newMemberEdit(), action: "add-learner", member: "m9", peerUrls: ["http://m9:2380"] }];
const requests = {
  operation: () => ({ call: "apply", request: encodeApplyRequest({ id: "op", edits }).toHex() }),
  votes: ({ id, identity }) => ({ id, runId: identity.runId, phase: "stopping" }),
};

test.each(Object.keys(requests))("the request %s changes members for root, but not for another user", async (kind) => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4");
  const { lead } = site;
  vi.spyOn(lead.stateMachine.auth, "isEnabled", "get").mockReturnValue(true);
  vi.spyOn(lead.stateMachine.auth, "checkAdmin").mockImplementation(({ username }) =>
    username === "root" ? undefined : "permissionDenied",
  );
  const body = toJson({ [kind]: { clusterId: lead.clusterId, ...requests[kind](site.node("m3").running) } });
  const operationsAfter = async (name) => {
    await site.settle(lead.answerIdentity(body, { kind: "client", name, isRevoked: false }));
    await site.clock.advance(500);
    return lead.operations.stored.length;
  };
  expect([await operationsAfter("app"), await operationsAfter("root")]).toEqual([0, 1]);
});
