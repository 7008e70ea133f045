/** What the console does with Back, a reload, a conflict, and an undo that comes too late. */
import { describe, expect, test } from "vitest";
import { shared } from "../doctor/support.ts";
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

const soon = { timeout: 30_000 };

describe.runIf(hasBrowser)("the console", { timeout: 180_000 }, () => {
  const started = shared((scope) => startCluster({ program: "quorate", members: 1 }, scope));
  const openAt = async (hash) => await open((await startConsole(started().cluster, "--allow-changes")).url + hash);
  const listed = (page) => expect.poll(() => card(page, "Keys").getByRole("listitem").allTextContents(), soon);

  test("Back closes the dialog of a deletion, and a deletion that is running offers its undo on the other screen", async () => {
    const keys = started().etcd.keyspace("back/");
    await keys.put("a", "kept");
    const page = await openAt("#space");
    await page.evaluate("location.hash = '#keys?folder=back/'");
    await press(page, "Delete all…");
    await see(page, "Delete 1 key");
    await page.goBack();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await page.goForward();
    await listed(page).toEqual(["a"]);

    const back = Promise.withResolvers();
    await page.route("**/api/change?*", (route) => back.promise.then(() => route.continue()), { times: 1 });
    await press(page, "Delete all…");
    await press(page, "Apply");
    await page.goBack();
    await card(page, "Databases").waitFor();
    await see(page, "Working…");
    back.resolve();
    await see(card(page, "Undo"), "Deleted 1 key");
    await inspect(page, "undo-after-back");
    await press(page, "Undo…");
    await apply(page);
    expect((await keys.get("a")).value).toBe("kept");
  });

  test("an undo that restores nothing says so, before and after its preview, and keeps its offer", async () => {
    const keys = started().etcd.keyspace("late/");
    await keys.put("a", "old");
    const page = await openAt("#keys?key=late/a");
    await press(page, "Delete…");
    await apply(page);
    await press(page, "Undo…");
    await see(page, "1 to put");
    await keys.put("a", "new");
    await press(page, "Apply");
    await see(page, "The undo has restored nothing");
    await press(page, "Close");
    await press(page, "Undo…");
    await see(page, /This undo would restore nothing.*"late\/a": it has changed again since/s);
    expect(await page.getByRole("button", { name: "Apply" }).isDisabled()).toBe(true);
    await inspect(page, "undo-nothing");
    expect((await keys.get("a")).value).toBe("new");
    await press(page, "Close");
    await press(page, "Dismiss");
    await card(page, "Undo").waitFor({ state: "detached" });
  });

  test("the page and the filter of a folder outlast a reload, an open key and Back", async () => {
    const names = Array.from({ length: 250 }, (_, at) => `a,b&ü ${1000 + at}`);
    await Promise.all([...names, "other", "sub/x"].map((name) => started().etcd.keyspace("many/").put(name, "")));
    const page = await openAt("#keys?folder=many/");
    const filter = page.getByLabel("Filter this folder");
    await filter.pressSequentially("b&ü 1");
    for (const number of [2, 3]) {
      await expect.poll(() => page.getByText("other").count(), soon).toBe(0);
      await press(page, "Next →");
      await see(page, `Page ${number}`);
    }
    await follow(page, names[249]);
    await page.reload();
    await listed(page).toEqual(names.slice(200));
    expect(await filter.inputValue()).toBe("b&ü 1");
    await inspect(page, "third-page");
    await press(page, "← Previous");
    await listed(page).toEqual(names.slice(100, 200));
    await goTo(page, "Space");
    await page.goBack();
    await listed(page).toEqual(names.slice(100, 200));
    await filter.fill("SUB");
    await follow(page, "sub/");
    await listed(page).toEqual(["x"]);
    expect(await filter.inputValue()).toBe("");
    await page.goBack();
    await listed(page).toEqual(["sub/"]);
  });

  test.each(["changed", "deleted"])("the typed text can be saved after another client has %s the key", async (what) => {
    const keys = started().etcd.keyspace("");
    await keys.put(what, "first");
    const page = await openAt(`#keys?key=${what}`);
    const editor = page.getByLabel("Value", { exact: true });
    await editor.fill("mine");
    await press(page, "Save…");
    await (what === "changed" ? keys.put(what, "theirs") : keys.delete(what));
    await press(page, "Apply");
    await see(page, "Nothing was saved");
    await press(page, "Close");
    await see(page, `This key was ${what} while you edited it`);
    await inspect(page, `conflict-${what}`);
    await press(page, "Keep my text");
    expect(await editor.inputValue()).toBe("mine");
    await press(page, "Save…");
    await see(page.getByRole("dialog"), what === "changed" ? "theirs" : "only if the key does not exist");
    await apply(page);
    expect((await keys.get(what)).value).toBe("mine");
  });

  test.each([
    ["text", "new/", "new/"],
    ["other bytes", "new%ff%0a/", "new\xff\n/"],
  ])("a new key begins with the open folder of %s, and spaces at its ends are shown", async (_what, folder, bytes) => {
    const page = await openAt("#keys");
    await page.getByLabel("Key or prefix").fill("left over");
    await page.evaluate(`location.hash = '#keys?folder=${folder}'`);
    await expect.poll(() => page.getByLabel("Key or prefix").inputValue(), soon).toMatch(/^new.*\/$/);
    await page.getByLabel("Key or prefix").press("End");
    await page.keyboard.type(" a  b ");
    await press(page, "Open or create");
    await press(page, "Save…");
    await apply(page);
    const { count } = await started().etcd.client.range({ key: Buffer.from(`${bytes} a  b `, "latin1") });
    expect(count).toBe(1);
    await listed(page).toEqual(["\\x20a  b\\x20"]);
    expect(await page.getByRole("heading", { name: "new" }).innerText()).toMatch(/\/ a {2}b\\x20$/);
    await inspect(page, "spaces");
  });
});
