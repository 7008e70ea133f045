/** What the page shows right after its own changes. */
import { describe, expect, test } from "vitest";
import { shared } from "../doctor/support.ts";
import { apply, hasBrowser, inspect, open, press, see, startCluster, startConsole } from "./support.ts";

const soon = { timeout: 30_000 };

/** Delays the reads of the open key, as a slow member does. @returns a function that lets them pass. */
async function delayReads(page) {
  const { promise, resolve } = Promise.withResolvers();
  await page.route("**/api/{key,modRevision}?*", (route) => promise.then(() => route.continue()));
  return resolve;
}

describe.runIf(hasBrowser)("the console", { timeout: 180_000 }, () => {
  const started = shared((scope) => startCluster({ program: "quorate", members: 1 }, scope));
  const openAt = async (hash) => await open((await startConsole(started().cluster, "--allow-changes")).url + hash);
  const editorOf = (page) => page.getByLabel("Value", { exact: true });

  test("with a slow member, the editor never has the value from before a save, a deletion or an undo", async () => {
    const keys = started().etcd.keyspace("slow/");
    await keys.put("a", "old");
    const page = await openAt("#keys?key=slow/a");
    const editor = editorOf(page);
    await editor.fill("new");
    for (const [button, value] of [
      ["Save…", "new"],
      ["Delete…", ""],
      ["Undo…", "new"],
      ["Delete all…", ""],
    ]) {
      await press(page, button);
      const release = await delayReads(page);
      await apply(page);
      expect(await editor.evaluateAll((areas) => areas.map((area) => area.value))).toEqual([]);
      if (button === "Save…") await inspect(page, "after-save");
      release();
      expect(await editor.inputValue()).toBe(value);
    }
    await editor.fill("last");
    await press(page, "Save…");
    await apply(page);
    expect((await keys.get("a")).value).toBe("last");
  });

  test("typed text outlasts a change of another folder", async () => {
    await started().etcd.keyspace("").put("other/a", "");
    const page = await openAt("#keys?key=draft&folder=other/");
    await editorOf(page).fill("typed");
    await press(page, "Delete all…");
    await apply(page);
    await see(page, "No key begins like this");
    expect(await editorOf(page).inputValue()).toBe("typed");
  });

  test("after a save whose response is lost, the editor does not take that save for another client's", async () => {
    const page = await openAt("#keys?key=lost");
    await editorOf(page).fill("first");
    await page.route("**/api/change?*", (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await press(page, "Save…");
    await press(page, "Apply");
    await see(page, "The outcome is unknown");
    await press(page, "Close");
    await editorOf(page).fill("second");
    await see(page, "Version 1,");
    await press(page, "Save…");
    await apply(page);
    expect(await started().etcd.keyspace("").get("lost")).toMatchObject({ value: "second", version: 2 });
  });

  test("a deletion that deletes nothing says so, before and after its preview", async () => {
    const keys = started().etcd.keyspace("gone/");
    await keys.put("a", "");
    const page = await openAt("#keys?folder=gone/");
    await press(page, "Delete all…");
    await see(page, "Delete 1 key");
    await keys.delete("a");
    await press(page, "Apply");
    await see(page.getByRole("dialog"), "Nothing was deleted");
    await inspect(page, "deleted-nothing");
    await press(page, "Close");
    await press(page, "Delete all…");
    await see(page.getByRole("dialog"), "There is nothing to delete");
    await expect.poll(() => page.getByRole("button", { name: "Apply" }).isDisabled(), soon).toBe(true);
  });
});
