import { silentLogger } from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import { readCommand } from "@quorate/config";
import { expect, test } from "vitest";
import { checkOpenedMember, findOptions } from "./open-parts.ts";

const refusal = /^ETCD_ROOT_PASSWORD asks for authentication/;

const parts = {
  config: readCommand(["--data-dir=/data"], {}).config,
  logger: silentLogger,
  overrides: { authVariable: "ETCD_ROOT_PASSWORD" },
  ports: { disk: new MemoryDisk(), clock: new VirtualClock(), mode: { kind: "flags" } },
  tls: {},
  access: {},
  dial: {},
};

test("ETCD_ROOT_PASSWORD refuses an empty directory only before the first member of a process", async () => {
  await expect(findOptions(parts, true)).rejects.toThrow(refusal);
  expect(await findOptions(parts, false)).toMatchObject({ isNew: true });
});

/** Checks a member whose data has authentication off. */
async function check(kind, members) {
  const auth = { isEnabled: false };
  const storage = {
    memberId: 1n,
    stateMachine: { auth },
    logged: { members, mayToggleAuth: false },
    identity: { record: {} },
    close: async () => undefined,
  };
  const { lateCheck } = await checkOpenedMember(parts, { options: {}, storage, cause: { kind }, isNew: false });
  return { auth, lateCheck };
}

test.each(["process-start", "removed", "added-again", "discarded", "leaving-branch", "machine-changed"])(
  "after %s, ETCD_ROOT_PASSWORD lets an admitted member catch up, and then requires authentication",
  async (cause) => {
    const { auth, lateCheck } = await check(cause, []);
    expect(lateCheck).toThrow(refusal);
    auth.isEnabled = true;
    expect(lateCheck).not.toThrow();
  },
);

test("ETCD_ROOT_PASSWORD refuses data without authentication at once, except during a recovery", async () => {
  const members = [{ id: 1n, peerUrls: [] }];
  await expect(check("machine-changed", members)).rejects.toThrow(refusal);
  expect((await check("recovery", members)).lateCheck).toBeUndefined();
});
