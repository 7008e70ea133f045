/** The console in front of a member that requires a client certificate and a user. */
import { Certificates } from "@quorate/platform/testing";
import { afterAll, expect, test } from "vitest";
import { cheapHashes } from "../e2e/support/users.ts";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { etcdVersions, ServerCluster, serverCommand, waitFor } from "../support/index.ts";
import { apply, card, follow, goTo, hasBrowser, inspect, open, press, see, startConsole } from "./support.ts";

const programs = ["quorate", ...etcdVersions].filter((one) => serverCommand(one) !== undefined);

const files = new Certificates();
afterAll(() => files.remove());
files.createCa("ca", 400);
files.certificate("own", { days: 300, subject: "/O=test" });
const [ca, cert, key] = ["ca.pem", "own.pem", "own.key"].map((name) => files.path(name));
const tls = { ca: files.read("ca.pem"), cert: files.read("own.pem"), key: files.read("own.key") };

test.runIf(hasBrowser).each(programs)(
  "the console shows and changes %s with TLS and a user, and prints no password",
  { timeout: 120_000 },
  async (program) => {
    const cluster = await ServerCluster.create(scopeOfTest(), { program, members: 1, flags: [cheapHashes] });
    const [member] = cluster.members;
    const url = member.clientUrl.replace("http:", "https:");
    member.flags = member.flags.map((flag) => flag.replace(member.clientUrl, url));
    member.flags.push(`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${ca}`, "--client-cert-auth");
    member.start();
    const password = "very-secret";
    const admin = clientOfTest({ endpoints: [url], tls });
    await waitFor("the first write", () => admin.keyspace("").put("greeting", "hello"));
    const { auth } = admin.client;
    await auth.userAdd("root", password);
    await auth.roleAdd("root");
    await auth.userGrantRole("root", "root");
    await auth.enable();
    const flags = [`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`, `--user=root:${password}`];

    const served = await startConsole({ endpoints: [url] }, "--allow-changes", ...flags);
    const page = await open(served.url);
    await see(page, "The cluster writes");
    await goTo(page, "Keys");
    await follow(page, "greeting");
    await see(page, "Version 1");
    await page.getByLabel("Value", { exact: true }).fill("changed");
    await press(page, "Save…");
    expect(await apply(page)).not.toContain(password);
    await see(page, "Version 2");
    const root = clientOfTest({ endpoints: [url], tls, user: { name: "root", password } });
    expect((await root.keyspace("").get("greeting"))?.value).toBe("changed");
    for (const [screen, title] of [
      ["Change members", "History"],
      ["Locks and leases", "Leases"],
      ["Space", "Databases"],
    ]) {
      await goTo(page, screen);
      await card(page, title).waitFor();
      const text = () => page.locator("main").innerText();
      await expect.poll(text, { timeout: 30_000 }).not.toContain("Loading");
      expect(await text()).not.toMatch(/very-secret|etcdserver:/);
    }
    const watching = new AbortController();
    const events = root.client.watch({ key: Buffer.from("<b>/watched") }, { signal: watching.signal });
    const ended = events[Symbol.asyncIterator]()
      .next()
      .catch(() => undefined);
    await goTo(page, "Clients");
    for (const text of program === "quorate" ? ["user root", "<b>/watched"] : ["which takes no samples"])
      await see(page, text);
    await inspect(page, `${program}-clients`);
    await page.setViewportSize({ width: 375, height: 760 });
    const labels = await page
      .locator("tbody tr > :last-child")
      .evaluateAll((cells) => cells.map((cell) => getComputedStyle(cell, "::before").content));
    expect([...new Set(labels)]).toEqual(program === "quorate" ? ['"Refused"'] : []);
    watching.abort();
    await ended;
    expect(served.program.tail()).not.toContain(password);
  },
);
