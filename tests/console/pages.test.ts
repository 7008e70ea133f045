/** Lists that shrink while a later page of them is open. */
import { toLeaseId } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { kinds, shared } from "../doctor/support.ts";
import { card, follow, hasBrowser, inspect, open, press, see, startCluster, startConsole } from "./support.ts";

const soon = { timeout: 30_000 };

describe.runIf(hasBrowser).each(kinds)("%s", { timeout: 180_000 }, (program) => {
  const started = shared((scope) => startCluster({ program, members: 1 }, scope));
  const openAt = async (hash) => await open((await startConsole(started().cluster, "--allow-changes")).url + hash);
  const hashOf = (page) => expect.poll(() => new URL(page.url()).hash, soon);

  test("leases and locks keep their pages in the address, and fall back to the last page that exists", async () => {
    const { cluster, etcd } = started();
    const leases = Array.from({ length: 51 }, (_, at) => toLeaseId(BigInt(at + 1)));
    await Promise.all(
      leases.map(async (lease) => {
        const body = JSON.stringify({ ID: Number(lease), TTL: 600 });
        await fetch(`${cluster.endpoints[0]}/v3/lease/grant`, { method: "POST", body });
        await etcd.client.put({ key: Buffer.from(`shard-${100n + lease}/${lease.toString(16)}`), lease });
      }),
    );
    const page = await openAt("#leases");
    const cards = [card(page, "Leases"), card(page, "Locks and elections")];
    const expectRows = async (count) => {
      for (const one of cards) await expect.poll(() => one.getByRole("rowheader").count(), soon).toBe(count);
    };
    for (const one of cards) {
      await press(one, "Next →");
      await see(one, "From 51 of 51");
    }
    await page.reload();
    await expectRows(1);
    await follow(cards[1], "33");
    await follow(page, "Show all leases");
    await hashOf(page).toBe("#leases?page=2&lockPage=2");
    await inspect(page, `${program}-second-page`);

    await press(page, "Revoke 33");
    await see(page, "1 key will be deleted");
    await etcd.client.leaseRevoke(leases[0]);
    await hashOf(page).toBe("#leases");
    await expectRows(50);
    // The user has not left the screen, so the dialog stays.
    await press(page.getByRole("dialog"), "Close");
    await inspect(page, `${program}-last-page`);

    await page.evaluate("location.hash = '#leases?page=9&lockPage=x'");
    await hashOf(page).toBe("#leases");
    await expectRows(50);
  });

  test("a folder falls back to the last page that exists", async () => {
    const keys = started().etcd.keyspace("long/");
    await Promise.all(Array.from({ length: 201 }, (_, at) => keys.put(`${1000 + at}`, "")));
    const page = await openAt("#keys?folder=long/");
    for (const number of [2, 3]) {
      await press(page, "Next →");
      await see(page, `Page ${number}`);
    }
    await follow(page, "1200");
    await started().etcd.client.deleteRange({ key: Buffer.from("long/1100"), rangeEnd: Buffer.from("long0") });
    await hashOf(page).toBe("#keys?key=long/1200");
    await expect.poll(() => card(page, "Keys").getByRole("listitem").count(), soon).toBe(100);
  });
});
