/** The rules for old and empty directories also hold with certificates between the members, and with users. */
import { Certificates } from "@quorate/platform/testing";
import { afterAll, expect, test } from "vitest";
import { initialCluster, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { copyOf, stopsWith, wipe } from "./support/lost-disks.ts";
import { addUsers, cheapHashes, clientAs, root } from "./support/users.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** The line of m1 lists only m1. Those of the others list all three. */
async function createMembers() {
  const certificates = new Certificates();
  scope.defer(() => certificates.remove());
  certificates.createCa("ca");
  certificates.certificate("peer", { names: "IP:127.0.0.1" });
  const flags = [
    cheapHashes,
    "--peer-client-cert-auth",
    `--peer-trusted-ca-file=${certificates.path("ca.pem")}`,
    `--peer-cert-file=${certificates.path("peer.pem")}`,
    `--peer-key-file=${certificates.path("peer.key")}`,
  ];
  const { members } = await ServerCluster.create(scope, { program: "quorate", flags });
  members[0].flags.push(`--initial-cluster=${initialCluster(members.slice(0, 1))}`);
  const secured = (flag) => (flag.includes("client-urls") ? flag : flag.replaceAll("http://", "https://"));
  for (const member of members) member.flags = member.flags.map(secured);
  return members;
}

test("with TLS and users, empty members found nothing, an old copy catches up, and a wiped first member stops", async () => {
  const [m1, m2, m3] = await createMembers();
  m1.start();
  await m1.ready();
  await addUsers(clientAs(scope, [m1.clientUrl]));
  m2.start();
  expect(await stopsWith(m2, 1)).toContain(`quorate join ${m1.clientUrl} --name m2`);

  await m1.stop();
  const putBack = copyOf(m1);
  m1.start();
  await m1.ready();
  for (const member of [m2, m3]) member.startJoining([m1.clientUrl], `--user=${root.name}:${root.password}`);
  const [atFirst, atSecond] = [m1, m2].map(({ clientUrl }) => clientAs(scope, [clientUrl], root));
  const voters = async () => (await atFirst.memberList()).members.filter(({ isLearner }) => !isLearner);
  await waitFor("three voters", async () => (await voters()).length === 3, { timeoutMs: 60_000 });
  const key = Buffer.from("after");
  await atSecond.put({ key });

  await m1.stop();
  putBack();
  m1.start();
  expect((await waitFor("a read at the copy", () => atFirst.range({ key }))).count).toBe(1);

  await m1.stop();
  wipe(m1);
  m1.start();
  expect(await stopsWith(m1, 81)).toContain("The data of this member is lost");
  expect((await waitFor("a read in the cluster", () => atSecond.range({ key }))).count).toBe(1);
});
