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
    if (program !== "etcd-3.4") {
      const keysOf = ({ leaseId }) =>
        card(page, "Leases")
          .getByRole("row", { name: leaseId.toString(16) })
          .getByRole("cell")
          .nth(1)
          .innerText();
      expect(await keysOf(own)).not.toContain("hidden");
      expect(await keysOf(shared)).toMatch(/^app\/shared.* and keys that are hidden from this user$/);
      await page.evaluate(`location.hash = "#leases?lease=${foreign.leaseId.toString(16)}"`);
      expect(await keysOf(foreign)).toBe("hidden from this user");
    }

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
    const text = () => page.locator("main").innerText();
    await expect.poll(text, { timeout: 30_000 }).not.toMatch(/store is empty|No member|may read only/);
    await inspect(page, `${program}-rights-deleted`);
    for (const screen of ["#keys?key=app/config", "#leases", "#space", "#clients", "#members", "#quorum"]) {
      await page.evaluate(`location.hash = "${screen}"`);
      await page.locator(`nav [aria-current][href="${screen.split("?")[0]}"]`).waitFor();
      await expect.poll(text, { timeout: 30_000 }).not.toContain("Loading");
      await inspect(page, `${program}-rights-deleted-${screen.split(/[#?]/)[1]}`);
      expect((await text()).match(/.*password.*/g)).toEqual([expect.stringContaining("may have been deleted")]);
    }
  });

  test("an undo skips the key that shares its lease with a hidden key, restores the others, and ends its offer", {
    timeout: 180_000,
  }, async () => {
    const { cluster, etcd } = await startCluster({ program, members: 1, flags: [cheapHashes] });
    const [own, shared] = await Promise.all([1, 2].map(async () => (await etcd.client.leaseGrant(600)).id));
    for (const [key, lease] of Object.entries({
      "app/own": own,
      "app/plain": 0n,
      "app/shared": shared,
      secret: shared,
    }))
      await etcd.client.put({ key: Buffer.from(key), lease });
    await addUsers(etcd.client);
    const { url } = await startConsole(cluster, "--allow-changes", `--user=${app.name}:${app.password}`);
    const page = await open(`${url}#keys?folder=app/`);
    await press(page, "Delete all…");
    await apply(page);
    await press(page, "Undo…");
    // Debian's etcd 3.4 does not check the leases of a transaction.
    const isChecked = program !== "etcd-3.4";
    if (isChecked) {
      await press(page, "Apply");
      await see(page, /skipped 1 key.*"app\/shared": its lease \w+ has a key that this user may not write/s);
      await inspect(page, `${program}-rights-undo`);
      await press(page, "Close");
    } else await apply(page);
    await card(page, "Undo").waitFor({ state: "detached" });
    await expect
      .poll(() => card(page, "Keys").getByRole("listitem").allTextContents(), { timeout: 30_000 })
      .toEqual(["own", "plain", ...(isChecked ? [] : ["shared"])]);
  });
});
