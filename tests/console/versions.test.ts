/** The URLs of keys, their versions, drafts and the filter, in a real browser. */
import type { Locator, Page } from "playwright-core";
import { describe, expect, test } from "vitest";
import { kinds, shared } from "../doctor/support.ts";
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

const long = { timeout: 180_000 };
const soon = { timeout: 30_000 };
const editor = (page: Page): Locator => page.getByLabel("Value", { exact: true });
const shows = (page: Page, value: string) => expect.poll(() => editor(page).inputValue(), soon).toBe(value);
const marks = (within: Locator): Promise<string[][]> =>
  Promise.all(["del mark", "ins mark"].map((selector) => within.locator(selector).allTextContents()));
const settings = (pool: number, end = ""): string =>
  `${Array.from({ length: 12 }, (_, at) => (at === 6 ? `pool: ${pool}` : `setting-${at}: on`)).join("\n")}\n${end}`;

describe.runIf(hasBrowser).each(kinds)("%s", (program) => {
  const started = shared((scope) => startCluster({ program, members: 1 }, scope));

  test("a key shows its versions with author and difference, also after its deletion", long, async () => {
    const { cluster, etcd } = started();
    const keys = etcd.keyspace("");
    const markup = "<img src=x onerror=alert(1)>\u202e";
    await keys.put("shop/db", settings(5));
    const { header } = await etcd.client.put({ key: Buffer.from("shop/db"), value: Buffer.from(settings(10)) });
    await etcd.client.compact({ revision: header.revision });
    const page = await open(`${(await startConsole(cluster, "--allow-changes")).url}#keys?key=shop/db`);
    await shows(page, settings(10));
    const versions = card(page, "Versions");
    await see(versions, `Changes before revision ${header.revision} are compacted`);
    await see(versions, "The previous value is not available");

    await editor(page).fill(settings(50, markup));
    await press(page, "Save…");
    const dialog = page.getByRole("dialog");
    await see(dialog, "4 equal lines");
    expect(await marks(dialog)).toEqual([["10"], ["50"]]);
    expect(await dialog.locator("ins").last().textContent()).toBe("<img src=x onerror=alert(1)>\\u{202e}");
    await inspect(page, `${program}-save`);
    await apply(page);
    await see(versions, `Revision ${header.revision + 1}`);
    expect(await marks(versions)).toEqual([["10"], ["50"]]);

    await keys.delete("shop/db");
    await see(versions, "deleted");
    await page.reload();
    await see(page, "This key does not exist");
    const author = program === "quorate" ? "127.0.0.1" : "author unknown";
    await expect
      .poll(() => versions.locator("summary").allTextContents(), soon)
      .toEqual(
        ["deleted", "updated", "updated"].map((change, at) =>
          expect.stringContaining(`Revision ${header.revision + 2 - at} ${change} ${author}`),
        ),
      );
    await see(versions.locator("del"), "pool: 50");
    if (program !== "quorate") await see(versions, "it runs etcd");
    await versions.locator("summary").nth(1).click();
    await inspect(page, `${program}-versions`);
    await follow(versions, `Open the value at revision ${header.revision + 1}`);
    await shows(page, settings(50, markup));
    expect([await editor(page).isEditable(), await page.locator("img").count()]).toEqual([false, 0]);
  });

  test("a large etcd is scanned only at the press of a button, and not again at the next change", long, async () => {
    const { cluster, etcd } = started();
    const keys = etcd.keyspace("");
    for (let i = 0; i < 20; i++) await keys.put("ballast", "x".repeat(1e6));
    await keys.put("twice", "1");
    await keys.delete("twice");
    const page = await open(`${(await startConsole(cluster)).url}#keys?key=twice`);
    const rows = () => expect.poll(() => card(page, "Versions").locator("summary").count(), soon);
    if (program !== "quorate") {
      await see(page, "etcd blocks all writes");
      await rows().toBe(0);
      await press(page, "Scan the history");
    }
    await rows().toBe(2);
    await keys.put("twice", "2");
    await rows().toBe(program === "quorate" ? 3 : 1);
    await inspect(page, `${program}-large`);
  });

  if (program !== "quorate") return;

  test("the editor keeps Windows line ends, grows, and loads an old binary version", long, async () => {
    const { cluster, etcd } = started();
    const keys = etcd.keyspace("");
    const binary = "k8s\0\n\t\n\x02v1\x12\x03Pod";
    const windows = (text) => text.replaceAll("\n", "\r\n");
    for (const value of [binary, windows(settings(5))]) await keys.put("forms", value);
    const page = await open(`${(await startConsole(cluster, "--allow-changes")).url}#keys?key=forms`);
    await shows(page, settings(5));
    await editor(page).fill(settings(6, "more\n".repeat(8)));
    expect(await editor(page).evaluate((area) => area.scrollHeight - area.clientHeight)).toBe(0);
    await press(page, "Save…");
    await apply(page);
    expect((await keys.get("forms")).value).toBe(windows(settings(6, "more\n".repeat(8))));
    const oldest = card(page, "Versions").locator("details").nth(2);
    await oldest.locator("summary").click();
    await inspect(page, "windows");
    await oldest.getByRole("link").click();
    await see(page, "This is the value at revision");
    await press(oldest, "Load into the editor");
    await see(page, "It is not saved yet");
    await shows(page, "k8s\\x00\n\\x09\n\\x02v1\\x12\\x03Pod");
    expect(await editor(page).isEditable()).toBe(false);
    await inspect(page, "loaded");
    await press(page, "Save…");
    await apply(page);
    expect((await keys.get("forms")).value).toBe(binary);
  });

  test("a key of any bytes has a URL, Back returns to the previous key, and a draft asks first", long, async () => {
    const { cluster, etcd } = started();
    await etcd.client.put({ key: Buffer.from("url/a&key=b #%41+\xff", "latin1"), value: Buffer.from("odd") });
    await etcd.keyspace("").put("url/grün", "green");
    const page = await open(`${(await startConsole(cluster, "--allow-changes")).url}#keys?key=url/grün&revision=x`);
    await shows(page, "green");
    await follow(page, "a&key=b #%41+\\xff");
    await shows(page, "odd");
    const { hash } = new URL(page.url());
    expect(hash).toBe("#keys?key=url/a%26key%3db%20%23%2541%2b%ff");
    await page.reload();
    await shows(page, "odd");
    await page.goBack();
    await shows(page, "green");
    await page.goForward();
    await shows(page, "odd");

    await editor(page).fill("draft");
    for (const leave of [
      () => follow(page, "grün"),
      () => goTo(page, "Space"),
      () => press(page, "Reload"),
      () => page.evaluate("history.back()"),
      () => page.evaluate("setTimeout(() => location.reload())"),
    ]) {
      await answering(page, "dismiss", leave);
      await expect.poll(() => page.evaluate("location.hash"), soon).toBe(hash);
      await shows(page, "draft");
    }
    await answering(page, "accept", () => page.evaluate("history.back()"));
    await shows(page, "green");
    await editor(page).fill("another draft");
    await follow(page, "All keys");
    await see(card(page, "Keys").getByRole("listitem"), "url/");
    await shows(page, "another draft");
    await editor(page).fill("green");
    await goTo(page, "Space");
    await see(page, "No alarm is active");
  });

  test("the filter finds names on all pages of a folder", long, async () => {
    const { cluster, etcd } = started();
    const names = [...Array.from({ length: 250 }, (_, at) => `user-${1000 + at}`), "z-Admin", "z-admins/one"];
    await Promise.all(names.map((name) => etcd.keyspace("admin/").put(name, "")));
    const page = await open(`${(await startConsole(cluster)).url}#keys?folder=admin/`);
    const listed = () => expect.poll(() => card(page, "Keys").getByRole("listitem").allTextContents(), soon);
    await listed().toHaveLength(100);
    await page.getByLabel("Filter this folder").fill("admin");
    await listed().toEqual(["z-Admin", "z-admins/"]);
    expect(await page.getByRole("button", { name: "Delete all…" }).isDisabled()).toBe(true);
    await inspect(page, "filter");
    await page.getByLabel("Filter this folder").fill(".*");
    await see(page, "No name in this folder matches the filter");
  });

  test("the difference shows changes of binary values, of line ends, and deep in a long line", long, async () => {
    const { cluster, etcd } = started();
    const long = (word: string): string => `${"a ".repeat(100_000)}${word}${" b".repeat(100_000)}`;
    const rows = [
      [Uint8Array.of(0xff, 1), Uint8Array.of(0xff, 2), [["01"], ["02"]]],
      ["line", "line\n", [[], ["↵"]]],
      [long("old"), long("new"), [["old"], ["new"]]],
    ] as const;
    const { url } = await startConsole(cluster);
    const page = await open(url);
    for (const [at, [before, after, expected]] of rows.entries()) {
      for (const value of [before, after])
        await etcd.client.put({ key: Buffer.from(`d${at}`), value: Buffer.from(value) });
      await page.goto(`${url}#keys?key=d${at}`);
      await expect.poll(() => marks(card(page, "Versions")), soon).toEqual(expected);
    }
    expect((await card(page, "Versions").innerText()).length).toBeLessThan(2000);
  });
});
