/** The screens for keys, locks and space, in a real browser. */
import { dirname } from "node:path";
import { toLeaseId } from "@quorate/base";
import { beforeEach, describe, expect, test } from "vitest";
import { kinds, shared } from "../doctor/support.ts";
import { ownBinary, runProgram } from "../support/index.ts";
import {
  answering,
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

const everything = Uint8Array.of(0);
const long = { timeout: 180_000 };
const markup = `<script>alert("$(x)")</script><img src=x onerror='alert(1)'>`.replace("/", "\\");

describe.runIf(hasBrowser).each(kinds)("%s", (program) => {
  const started = shared((scope) =>
    startCluster({ program, members: 1, flags: ["--quota-backend-bytes=2000000"] }, scope),
  );
  beforeEach(async () => {
    await started().etcd.client.deleteRange({ key: everything, rangeEnd: everything });
  });

  test("keys are browsed, saved with a comparison, deleted after a count, and brought back", long, async () => {
    const { cluster, etcd } = started();
    const keys = etcd.keyspace("");
    const page = await open((await startConsole(cluster, "--allow-changes")).url);
    await goTo(page, "Keys");
    await see(page, "The store is empty");
    await inspect(page, `${program}-empty`);

    await keys.put("app/config", '{"id":9007199254740993,"on":true}');
    await keys.put(`app/${markup}`, markup);
    await Promise.all(Array.from({ length: 150 }, (_, at) => keys.put(`app/users/${1000 + at}`, "<img src=x>")));
    await see(card(page, "Live changes"), "152 changes");
    await follow(card(page, "Keys"), "app/");
    await follow(page, markup);
    await expect.poll(() => page.getByLabel("Value", { exact: true }).inputValue(), { timeout: 30_000 }).toBe(markup);
    expect(await page.locator("img").count()).toBe(0);
    await keys.put(`app/${markup}`, "newer");
    await expect.poll(() => page.getByLabel("Value", { exact: true }).inputValue(), { timeout: 8000 }).toBe("newer");

    await follow(page, "config");
    await see(card(page, "app/config"), "Version 1");
    await press(page, "JSON");
    const value = page.getByLabel("Value", { exact: true });
    expect(await value.inputValue()).toContain('\n  "id": 9007199254740993,');
    await value.fill("{");
    await see(page, "This is not valid JSON");
    await value.fill("{}");
    await keys.put("app/config", "other");
    await see(page, "This key was changed while you edited it");
    expect(await value.inputValue()).toBe("{}");
    await press(page, "Save…");
    await press(page, "Apply");
    await see(page, "Another client has written this key");
    await press(page, "Close");
    await answering(page, "accept", () => press(page, "Reload"));
    await see(page, "Version 2");
    await value.fill("mine");
    await press(page, "Save…");
    await apply(page);
    expect((await keys.get("app/config"))?.value).toBe("mine");
    await see(page, "Version 3");
    await expect.poll(() => card(page, "Versions").locator("summary").count(), { timeout: 30_000 }).toBe(3);
    await inspect(page, `${program}-keys`);
    await card(page, "Versions").locator("summary").nth(1).click();
    await card(page, "Versions").locator("details").nth(1).getByRole("link").click();
    await expect.poll(() => value.inputValue(), { timeout: 30_000 }).toBe("other");

    await follow(page, "users/");
    await press(page, "Next →");
    await see(card(page, "Keys"), "1149");
    await press(page, "Delete all…");
    await see(page, "Delete 150 keys");
    await apply(page);
    expect(await keys.count()).toBe(2);

    await keys.put(`app/users/0${markup}`, "later");
    await press(page, "Undo…");
    await see(page, "150 to put, 0 to delete, 0 to skip. This needs 2 transactions");
    await see(page.getByRole("dialog"), "<img src=x");
    await inspect(page, `${program}-undo`);
    await see(card(page, "Undo"), "--revisions=");
    await keys.put("app/users/1000", "after the preview");
    await press(page, "Apply");
    await see(page, '"app/users/1000": another client has changed it');
    expect(await keys.count()).toBe(153);
    await press(page, "Close");
    expect([await keys.count(), (await keys.get("app/users/1000")).value]).toEqual([153, "after the preview"]);
    await card(page, "Undo").waitFor({ state: "detached" });
  });

  test("a lock is revoked, and space is won back", long, async () => {
    const { cluster, etcd } = started();
    const holder = await etcd.session({ ttlSeconds: 60 });
    const waiter = await etcd.session({ ttlSeconds: 60 });
    await holder.lock("jobs/report", { label: "host-1" });
    for (const label of ["first", "second"]) await holder.lock("jobs/uploads", { permits: 2, label });
    const waiting = waiter.lock("jobs/report");
    // These leases fill the first page of leases, and their locks reach the second page of locks.
    await Promise.all(
      Array.from({ length: 55 }, async (_, at) => {
        const lease = toLeaseId(BigInt(at + 1));
        const body = JSON.stringify({ ID: at + 1, TTL: 600 });
        await fetch(`${cluster.endpoints[0]}/v3/lease/grant`, { method: "POST", body });
        await etcd.client.put({ key: Buffer.from(`shard-${100 + at}/${lease.toString(16)}`), lease });
      }),
    );
    const page = await open((await startConsole(cluster, "--allow-changes")).url);
    await goTo(page, "Locks and leases");
    const locks = card(page, "Locks and elections");
    await see(locks, waiter.leaseId.toString(16));
    await see(locks, "host-1");
    await see(locks, /first.*, .*second/);
    await see(locks.getByRole("row", { name: "jobs/report" }), /^\d+ s$/);
    await press(locks, "Next →");
    await see(locks, "shard-154");
    await press(card(page, "Leases"), "Next →");
    await see(card(page, "Leases"), "jobs/report");
    await press(card(page, "Leases"), "← Previous");
    await press(locks, "← Previous");
    await follow(locks.getByRole("row", { name: "jobs/report" }), holder.leaseId.toString(16));
    await see(card(page, "Leases"), "jobs/report");
    expect(await card(page, "Leases").getByRole("rowheader").count()).toBe(1);
    await inspect(page, `${program}-locks`);
    await press(page, `Revoke ${holder.leaseId.toString(16)}`);
    await see(page, "3 keys will be deleted");
    await holder.lock("jobs/late");
    await press(page, "Apply");
    await see(page, "The lease has other keys than this dialog shows");
    await press(page, "Close");
    await press(page, `Revoke ${holder.leaseId.toString(16)}`);
    await see(page, `Lease ${waiter.leaseId.toString(16)} gets it`);
    await apply(page);
    await waiting;

    // The axes are drawn on a canvas.
    await page.evaluate(`{
      const { fillText } = CanvasRenderingContext2D.prototype;
      window.drawn = [];
      CanvasRenderingContext2D.prototype.fillText = function (...args) { drawn.push(args[0]); fillText.apply(this, args); };
    }`);
    await goTo(page, "Space");
    await see(page, "No alarm is active");
    const put = () => etcd.keyspace("").put("<b>/large", "x".repeat(200_000));
    await expect(async () => {
      for (let round = 0; round < 1000; round++) await put();
    }).rejects.toThrow("space exceeded");
    await see(page, "An alarm stops all writes");
    await see(card(page, "Requests"), "per second");
    await expect.poll(() => page.evaluate("drawn"), { timeout: 30_000 }).toContain("0 ms");
    const usage = card(page, "What fills the database");
    await press(usage, "Measure");
    await see(usage.getByRole("row", { name: "<b>/large" }), /MiB/);
    const history = usage.getByRole("row", { name: "<b>/ 1 " }).locator(".shares .history");
    expect((await history.boundingBox())?.width).toBeGreaterThan(100);
    await inspect(page, `${program}-space`);
    await press(page, "Compact…");
    await apply(page);
    await press(page, "Defragment…");
    await see(page, /gives back about [\d.]+ MiB/);
    await apply(page);
    await press(page, "Disarm…");
    await apply(page);
    await see(page, "No alarm is active");
    await see(usage, "A measurement reads a whole snapshot");
    await press(usage, "Measure");
    await see(usage.getByRole("row", { name: "<b>/ 1 " }), /^0.0 KiB$/);
    await put();

    const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("Download a backup").click()]);
    expect(await runProgram(ownBinary("quorateutl"), ["snapshot", "status", await download.path()])).toMatchObject({
      code: 0,
    });
  });

  if (program === "quorate")
    test("a read-only console changes nothing, and its commands do what it shows", long, async () => {
      const { cluster, etcd } = started();
      const keys = etcd.keyspace("");
      const page = await open((await startConsole(cluster)).url);
      const runShown = async (): Promise<void> => {
        const command = await page.locator("dialog .command code").innerText();
        await see(page, "This console is read-only");
        expect(await page.getByRole("button", { name: "Apply" }).count()).toBe(0);
        await page.keyboard.press("Escape");
        const env = { PATH: `${dirname(ownBinary("quoratectl"))}:${process.env["PATH"]}` };
        expect(await runProgram("sh", ["-c", command], { env })).toMatchObject({ code: 0, stderr: "" });
      };
      await goTo(page, "Keys");
      const key = `-${markup}`;
      await page.getByLabel("Key or prefix").fill(key);
      await press(page, "Open or create");
      await page.getByLabel("Value", { exact: true }).fill(`${markup}\n%s ü`);
      await press(page, "Save…");
      await runShown();
      expect((await keys.get(key))?.value).toBe(`${markup}\n%s ü`);
      await press(page, "Delete…");
      await runShown();
      expect(await keys.count()).toBe(0);
    });
});
