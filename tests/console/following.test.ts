/** A console with one endpoint, whose member dies. */
import { dirname } from "node:path";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { kinds } from "../doctor/support.ts";
import { addUsers, cheapHashes, root } from "../e2e/support/users.ts";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { ownBinary, runProgram, ServerCluster, waitFor } from "../support/index.ts";
import {
  apply,
  card,
  follow,
  goTo,
  hasBrowser,
  inspect,
  open,
  press,
  see,
  startCluster,
  startConsole,
} from "./support.ts";

const long = { timeout: 180_000 };
const soon = { timeout: 30_000 };

const files = new Certificates();
afterAll(() => files.remove());
files.createCa("ca", 400);
files.certificate("own", { days: 300, subject: "/O=test" });
const [ca, cert, key] = ["ca.pem", "own.pem", "own.key"].map((name) => files.path(name));
const tls = { ca: files.read("ca.pem"), cert: files.read("own.pem"), key: files.read("own.key") };
const secure = (url: string): string => url.replace("http:", "https:");

const ask = async (url: string, name: string, request = {}) =>
  await (await fetch(url.replace("/?", `/api/${name}?`), { method: "POST", body: JSON.stringify(request) })).json();

describe.runIf(hasBrowser).each(kinds)("%s", (program) => {
  test("with TLS and a user, all screens outlive the only endpoint, and then the quorum", long, async () => {
    const cluster = await ServerCluster.create(scopeOfTest(), { program, flags: [cheapHashes] });
    for (const member of cluster.members) {
      member.flags = member.flags.map((flag) => flag.replace(member.clientUrl, secure(member.clientUrl)));
      member.flags.push(`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${ca}`, "--client-cert-auth");
    }
    cluster.startAll();
    const [first, second, third] = cluster.members;
    const admin = clientOfTest({ endpoints: cluster.endpoints.map(secure), tls });
    await waitFor("the first write", () => admin.keyspace("").put("greeting", "hello"));
    await addUsers(admin.client);
    const flags = [`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`, `--user=root:${root.password}`];
    const { url } = await startConsole({ endpoints: [secure(first.clientUrl)] }, "--allow-changes", ...flags);
    await ask(url, "keys", { prefix: "" });
    await waitFor("three healthy members", async () => (await ask(url, "state")).canLose.members === 1);

    // Doctor has seen nothing so far, so it must log in at another member.
    await first.kill();
    const page = await open(url);
    await see(page, "Can lose 0 members");
    await card(page, "Findings").locator("summary", { hasText: "m1 does not answer" }).click();
    await see(card(page, "Findings"), "systemctl");
    expect(await card(page, "Findings").innerText()).not.toMatch(/no endpoint answers|do not tell this user/);
    await inspect(page, `${program}-endpoint-dead`);
    await page.getByRole("button", { name: /^Make m. the leader$/, disabled: false }).click();
    await apply(page);

    await goTo(page, "Space");
    await expect.poll(() => card(page, "Databases").getByRole("rowheader").allInnerTexts(), soon).toEqual(["m2", "m3"]);
    const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Download a backup").click()]);
    expect(await download.failure()).toBeNull();
    await goTo(page, "Clients");
    await see(page, program === "quorate" ? "The clients of m2, m3" : "The clients of m2 are missing: it runs etcd");
    await goTo(page, "Locks and leases");
    await see(page, "There are no leases");
    await goTo(page, "Change members");
    await see(page, "No change of members is recorded");

    await goTo(page, "Keys");
    await follow(page, "greeting");
    await press(page, "Delete…");
    await apply(page);
    await see(card(page, "Versions"), "deleted");
    expect(await card(page, "Versions").innerText()).not.toContain("unknown size");
    const command = await card(page, "Undo").locator("code").innerText();
    expect(command).not.toContain(secure(first.clientUrl));
    const env = {
      PATH: `${dirname(ownBinary("quoratectl"))}:${process.env["PATH"]}`,
      ETCDCTL_PASSWORD: root.password,
    };
    expect(await runProgram("sh", ["-c", `echo y | ${command}`], { env })).toMatchObject({ code: 0 });

    await second.kill();
    await see(page, `This is the copy of ${third.name} at revision`);
    await page.reload();
    await expect.poll(() => page.getByLabel("Value", { exact: true }).inputValue(), soon).toBe("hello");
    await inspect(page, `${program}-endpoint-dead-keys`);
    await goTo(page, "Quorum");
    await see(card(page, "Findings"), /quorum/);
    await goTo(page, "Space");
    await press(page, "Download a backup");
    await see(page, "The backup was not downloaded");
    await inspect(page, `${program}-no-backup`);
  });

  test("the console keeps its password from another cluster at its endpoint, and reports it", long, async () => {
    const { cluster, etcd } = await startCluster({ program, flags: [cheapHashes] });
    await etcd.keyspace("").put("ours", "1");
    await addUsers(etcd.client);
    const [first] = cluster.members;
    const page = await open((await startConsole({ endpoints: [first.clientUrl] }, `--user=root:${root.password}`)).url);
    await see(page, "Can lose 1 member");

    // The other cluster has the same user, and gets it before it moves to this address.
    const other = await startCluster({ program: "quorate", members: 1, token: "other", flags: [cheapHashes] });
    await other.etcd.keyspace("").put("theirs", "1");
    await addUsers(other.etcd.client);
    const [stranger] = other.cluster.members;
    await Promise.all([first.kill(), stranger.stop()]);
    stranger.flags = stranger.flags.map((flag) => flag.replace(stranger.clientUrl, first.clientUrl));
    stranger.start();

    await see(card(page, "Findings"), "the endpoints belong to 2 clusters");
    await see(page, "Can lose 0 members");
    await goTo(page, "Clients");
    await see(page, "The clients of m1 are missing");
    await goTo(page, "Keys");
    await follow(page, "ours");
    await see(card(page, "Versions"), "created");
    await see(page, "Delete…");
    await press(page, "Delete…");
    expect(await page.locator("dialog .command code").innerText()).not.toContain(first.clientUrl);
    const metrics = await (await fetch(`${first.clientUrl}/metrics`)).text();
    expect(metrics).toMatch(/^grpc_server_started_total.*"Status".* [1-9]/m);
    expect(metrics).not.toMatch(/^grpc_server_started_total.*"Authenticate".* [1-9]/m);
  });
});

test.runIf(hasBrowser)("after all members were down, the console finds the one that returns alone", long, async () => {
  const { cluster, etcd } = await startCluster({ program: "quorate" });
  await etcd.keyspace("").put("survives", "in each copy");
  const [first, , third] = cluster.members;
  const page = await open(`${(await startConsole({ endpoints: [first.clientUrl] })).url}#keys`);
  await see(card(page, "Keys"), "survives");
  await Promise.all(cluster.members.map((member) => member.kill()));
  await see(page, "No member tells its status");
  third.start();
  await see(page, "This is the copy of m3 at revision");
  await goTo(page, "Quorum");
  await see(card(page, "Findings"), "no quorum");
});

test.runIf(hasBrowser)("the screens and the undo command leave an endpoint that has become silent", long, async () => {
  const { cluster, etcd } = await startCluster({ program: "quorate" });
  await etcd.keyspace("").put("a", "kept");
  const [first, second] = cluster.members;
  const { url } = await startConsole({ endpoints: [new URL(first.clientUrl).host] }, "--allow-changes");
  const page = await open(`${url}#keys?key=a`);
  await press(page, "Delete…");
  await apply(page);
  await see(card(page, "Undo"), new URL(first.clientUrl).host);
  first.process.signal("SIGSTOP");
  onTestFinished(() => first.kill());
  await see(card(page, "Undo"), second.clientUrl);
  await press(page, "Undo…");
  await apply(page);
  await expect.poll(() => page.getByLabel("Value", { exact: true }).inputValue(), soon).toBe("kept");
  await goTo(page, "Quorum");
  await see(card(page, "Findings"), /m1 does not answer/);
});

test("a console that no page has asked yet outlives its only endpoint", long, async () => {
  const { cluster } = await startCluster({ program: "quorate" });
  const [first, second] = cluster.members;
  const statusCalls = async () =>
    /^grpc_server_started_total.*"Status".* ([1-9]\d*)$/m.test(
      await (await fetch(`${second.clientUrl}/metrics`)).text(),
    );
  const { url } = await startConsole({ endpoints: [first.clientUrl] });
  await waitFor("a call of the console at m2", statusCalls);
  await first.kill();
  await waitFor("the state", async () => (await ask(url, "state")).canLose.members === 0);
});
