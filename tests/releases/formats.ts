/** Lets a build write each kind of exported value and of audit line. Do not adapt the steps to later releases. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { newDeleteRangeRequest, newPutRequest, newRequestOp } from "@quorate/api";
import { addUsers, app, cheapHashes, clientAs, root } from "../e2e/support/users.ts";
import { ctlOk, type Scope, ServerCluster, waitFor } from "../support/index.ts";

const bytes = (text: string): Buffer => Buffer.from(text);
const putOp = (key: Uint8Array) => ({ ...newRequestOp(), requestPut: { ...newPutRequest(), key } });

/** The names and values of the exported file, in the order of their bytes. */
export const exportedKeys: readonly (readonly [string, Buffer])[] = [
  ["", bytes("the prefix itself")],
  ["10", bytes("007")],
  ["9", bytes("1.10")],
  ["__proto__", bytes("null")],
  ["binary", Buffer.of(0, 0xff, 0x80)],
  ["bom", bytes("\ufefftext")],
  ["empty", bytes("")],
  ["folder/json", bytes('{"base64": "AA=="}')],
  ['lines\n"\\', bytes("one\r\n\ttwo\u001b\n")],
  ["ü😀", bytes("日本語")],
];

export async function record(scope: Scope, quorate: string, quoratectl: string) {
  const file = join(scope.dir("audit"), "audit.log");
  const flags = [cheapHashes, `--audit-log=${file}`];
  const cluster = await ServerCluster.start(scope, { program: quorate, members: 1, flags });
  const { endpoints } = cluster;
  const ctl = (line: string) => ctlOk(line.split(" "), { program: quoratectl, endpoints, timeoutMs: 60_000 });
  const client = clientAs(scope, endpoints);

  for (const [name, value] of exportedKeys) await client.put({ key: bytes(`app/${name}`), value });
  const { id: lease } = await client.leaseGrant(600);
  await client.put({ key: bytes("app/leased"), lease });
  const exported = await ctl("export app/");
  await client.leaseRevoke(lease);
  const key = bytes("expires");
  await client.put({ key, lease: (await client.leaseGrant(3)).id });
  await waitFor("the expiry", async () => (await client.range({ key })).count === 0);
  const remove = { ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), key: bytes("app/9") } };
  await client.txn({ success: [putOp(Uint8Array.of(0xff)), putOp(bytes("k".repeat(1025))), remove] });

  await addUsers(client);
  await clientAs(scope, endpoints, app).deleteRange({ key: bytes("app/"), rangeEnd: bytes("app0") });
  await clientAs(scope, endpoints, root).auth.disable();
  await client.auth.userChangePassword(app.name, "other");
  await ctl(`role revoke-permission ${app.name} app/ --prefix`);
  await client.auth.userRevokeRole(app.name, app.name);
  await client.auth.roleDelete(app.name);
  await client.auth.userDelete(app.name);

  const second = await cluster.join();
  second.flags = second.flags.filter((flag) => !flags.includes(flag));
  const { member } = await client.memberAdd([second.peerUrl], true);
  second.start();
  await second.ready();
  await client.memberUpdate(member.id, [second.peerUrl]);
  for (const action of ["promote", "demote", "remove"])
    await ctl(`member apply --${action}=m2 --allow-lower-tolerance --yes`);
  // The request is logged although it is refused.
  await client.membership.cancel("none").catch(() => undefined);

  // Only a cluster with `quorate start` has settings.
  const [first] = cluster.members;
  await first.stop();
  first.flags = [
    "start",
    `--peers=${first.peerUrl}`,
    "--insecure",
    ...first.flags.filter((flag) => !flag.startsWith("--initial-cluster")),
  ];
  first.start();
  await first.ready();
  await waitFor("the setting", () => ctl("cluster set replace-after=2m"));
  await first.stop();
  return { exported, auditLog: readFileSync(file, "utf8") };
}
