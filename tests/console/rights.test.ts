/** The console of a user who has rights for one prefix. */
import { describe, expect, test } from "vitest";
import { addUsers, app, cheapHashes, root } from "../e2e/support/users.ts";
import { clientOfTest } from "../library/support.ts";
import { etcdVersions, serverCommand } from "../support/index.ts";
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

const programs = ["quorate", ...etcdVersions];

describe.runIf(hasBrowser).each(programs.filter((one) => serverCommand(one) !== undefined))("%s", (program) => {
  test("a user is told its prefix, sees its locks next to a foreign lease, why it gets no backup, and that it was deleted", {
    timeout: 180_000,
  }, async () => {
    const { cluster, etcd } = await startCluster({ program, members: 1, flags: [cheapHashes] });
    await etcd.client.auth.roleAdd("extra");
    await etcd.client.auth.roleGrantPermission("extra", { permType: 0, key: Buffer.from("<b>one") });
    await addUsers(etcd.client);
    const admin = clientOfTest({ endpoints: cluster.endpoints, user: root });
    await admin.client.auth.userGrantRole(app.name, "extra");
    await admin.keyspace("").put("app/config", "ours");
    const [own, foreign, shared] = await Promise.all([1, 2, 3].map(() => admin.session({ ttlSeconds: 120 })));
    await own.lock("app/jobs", { label: "host-1" });
    await foreign.lock("secret/jobs");
    for (const name of ["app/shared", "secret/shared"]) await shared.lock(name);

    const { url } = await startConsole(cluster, "--allow-changes", `--user=${app.name}:${app.password}`);
    const page = await open(`${url}#keys`);
    await see(card(page, "Keys"), `The user ${app.name} may read only these keys`);
    await see(card(page, "Keys"), "<b>one");
    await expect.poll(() => page.locator("main").innerText(), { timeout: 10_000 }).not.toContain("permission denied");
    await inspect(page, `${program}-rights-keys`);
    await follow(card(page, "Keys"), "app/");
    await follow(page, "config");
    await see(card(page, "Versions"), "created");
    await press(page, "Delete…");
    await apply(page);
    await press(page, "Undo…");
    await apply(page);
    expect((await admin.keyspace("").get("app/config")).value).toBe("ours");

    await goTo(page, "Locks and leases");
    const locks = card(page, "Locks and elections");
    await see(locks, "host-1");
    await see(locks, "app/shared");
    await see(card(page, "Leases"), own.leaseId.toString(16));
    await own.lock("app/later");
    await see(locks, "app/later");
    // Debian's etcd 3.4 tells each user the keys of all leases.
    const shown = program === "etcd-3.4" ? locks : page.locator("main");
    expect(await shown.innerText()).not.toMatch(/secret|permission denied/);
    await inspect(page, `${program}-rights-locks`);

    await goTo(page, "Space");
    await page.getByText("Download a backup").click();
    await see(card(page, "Databases"), /The backup was not downloaded.*role root/s);
    await inspect(page, `${program}-rights-backup`);

    await goTo(page, "Keys");
    await see(card(page, "Keys"), "may read only these keys");
    await page.route("**/api/{keys,state}?*", (route) => route.fulfill({ status: 502, body: "a failure" }));
    await see(card(page, "Keys"), "a failure");
    await see(page, "The console cannot read the status");
    expect(await page.locator("main").innerText()).toMatch(/last known state\.\s+The user .* may read only/);
    await inspect(page, `${program}-rights-failure`);
    await page.unrouteAll();
    await admin.client.auth.userDelete(app.name);
    await see(page, "The cluster refuses the user of the console");
    await see(card(page, "Keys"), "etcdserver:");
    expect(await page.locator("main").innerText()).not.toMatch(/store is empty|No member|may read only/);
    await inspect(page, `${program}-rights-deleted`);
  });
});
