/** The console in front of a member that requires a client certificate and a user. */
import { Certificates } from "@quorate/platform/testing";
import { expect, onTestFinished, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ctlOk, ownBinary, ServerCluster, serverCommand, waitFor } from "../support/index.ts";
import { apply, goTo, hasBrowser, open, press, see, startConsole } from "./support.ts";

const programs = ["quorate", "etcd-3.4", "etcd-3.5", "etcd-3.7"].filter((one) => serverCommand(one) !== undefined);

test.runIf(hasBrowser).each(programs)(
  "the console shows and changes %s with TLS and a user, and prints no password",
  { timeout: 120_000 },
  async (program) => {
    const files = new Certificates();
    onTestFinished(() => files.remove());
    files.authority("ca", 400);
    files.certificate("own", { days: 300, subject: "/O=test" });
    const [ca, cert, key] = ["ca.pem", "own.pem", "own.key"].map((name) => files.path(name));
    const cluster = await ServerCluster.create(scopeOfTest(), { program, members: 1 });
    const [member] = cluster.members;
    const url = member.clientUrl.replace("http:", "https:");
    member.flags = member.flags.map((flag) => flag.replace(member.clientUrl, url));
    member.flags.push(`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${ca}`, "--client-cert-auth");
    member.start();
    const password = "very-secret";
    const flags = [`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`];
    const ctl = (...args) => ctlOk([...flags, ...args], { program: ownBinary("quoratectl"), endpoints: [url] });
    await waitFor("the first write", () => ctl("put", "greeting", "hello"));
    await ctl("user", "add", `root:${password}`);
    await ctl("auth", "enable");
    flags.push(`--user=root:${password}`);

    const served = await startConsole({ endpoints: [url] }, "--allow-changes", ...flags);
    const page = await open(served.url);
    await see(page, "The cluster writes");
    await goTo(page, "Keys");
    await press(page, "greeting");
    await see(page, "Version 1");
    await page.getByLabel("Value", { exact: true }).fill("changed");
    await press(page, "Save…");
    expect(await apply(page)).not.toContain(password);
    await see(page, "Version 2");
    expect(await ctl("get", "greeting")).toContain("changed");
    for (const screen of ["Change members", "Locks and leases", "Space"]) {
      await goTo(page, screen);
      await page.waitForTimeout(2000);
      expect(await page.locator("main").innerText()).not.toMatch(/very-secret|etcdserver:|Loading/);
    }
    expect(served.program.tail()).not.toContain(password);
  },
);
