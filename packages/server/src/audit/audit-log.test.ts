import { expect, test } from "vitest";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { AuditLog } from "./audit-log.ts";

const key = Buffer.from("k");

function linesOf(cluster) {
  const lines = [];
  // It subscribes to the member.
  new AuditLog(cluster.leader(), { write: (line) => lines.push(JSON.parse(line)) });
  return lines;
}

test(
  "the audit log records a grant only if it was not refused",
  withMember(async ({ net, cluster }) => {
    const { auth } = net.client();
    const lines = linesOf(cluster);
    await auth.userAdd("ada", undefined);
    await expect(auth.userGrantRole("ada", "ops")).rejects.toThrow("role name not found");
    await auth.roleAdd("ops");
    await auth.userGrantRole("ada", "ops");
    expect(lines).toMatchObject([
      { operation: "user-add" },
      { operation: "role-add" },
      { operation: "user-grant-role", "target-user": "ada", role: "ops" },
    ]);
  }),
);

test(
  "the audit log has the changed keys, but no value and no write that changes nothing",
  withMember(async ({ net, cluster }) => {
    const client = net.client();
    const lines = linesOf(cluster);
    await client.put({ key, value: Buffer.from("secret") });
    await client.deleteRange({ key });
    await client.deleteRange({ key });
    const shared = { time: expect.any(String), member: "m1", by: "client", address: "127.0.0.1" };
    expect(lines).toEqual([
      { ...shared, operation: "put", revision: 2, put: ["k"], deleted: [] },
      { ...shared, operation: "delete", key: "k", revision: 3, put: [], deleted: ["k"] },
    ]);
  }),
);
