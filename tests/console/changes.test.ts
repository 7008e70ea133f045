/** Changes of keys that meet another client or lose their response, and the editor in a narrow window. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { dirname } from "node:path";
import { pipeline } from "node:stream";
import { describe, expect, onTestFinished, test } from "vitest";
import { shared } from "../doctor/support.ts";
import { ownBinary, pause, runProgram, waitFor } from "../support/index.ts";
import { apply, card, follow, hasBrowser, inspect, open, press, see, startCluster, startConsole } from "./support.ts";

const soon = { timeout: 30_000 };

describe.runIf(hasBrowser)("the editor of the console", { timeout: 180_000 }, () => {
  const started = shared((scope) => startCluster({ program: "quorate", members: 1 }, scope));
  const openKey = async (key, cluster = started().cluster) =>
    await open(`${(await startConsole(cluster, "--allow-changes")).url}#keys?key=${key}`);

  test("a deletion spares a value that is newer than its dialog, and its undo command outlasts a reload and ends the offer", async () => {
    const keys = started().etcd.keyspace("");
    await keys.put("race/a", "seen");
    const page = await openKey("race/a");
    for (const button of ["Delete…", "Delete all…"]) {
      await press(page, button);
      await see(page, "Delete 1 key");
      await keys.put("race/a", button);
      await press(page, "Apply");
      await see(page, "Nothing was deleted");
      await press(page, "Close");
      expect((await keys.get("race/a")).value).toBe(button);
    }
    await press(page, "Delete…");
    await apply(page);
    await page.reload();
    await see(page, "This key does not exist");
    const command = await card(page, "Undo").locator("code").innerText();
    await inspect(page, "undo-offer");
    const env = { PATH: `${dirname(ownBinary("quoratectl"))}:${process.env["PATH"]}` };
    expect(await runProgram("sh", ["-c", `echo y | ${command}`], { env })).toMatchObject({ code: 0 });
    expect((await keys.get("race/a")).value).toBe("Delete all…");
    await card(page, "Undo").waitFor({ state: "detached" });
  });

  test("a folder that a program keeps writing is deleted after a refusal, and the undo restores it", async () => {
    const keys = started().etcd.keyspace("busy/");
    await keys.put("config", "kept");
    const stop = new AbortController();
    let beats = 0;
    const writing = (async () => {
      for (; !stop.signal.aborted; await pause(20)) await keys.put("beat", `${++beats}`);
    })();
    onTestFinished(() => stop.abort());
    const page = await openKey("busy/config");
    await press(page, "Delete all…");
    await see(page, "Delete 2 keys");
    const seen = beats;
    await waitFor("another write", () => beats > seen + 1);
    expect(await page.getByRole("button", { name: "Delete anyway" }).count()).toBe(0);
    await press(page, "Apply");
    await see(page, "Nothing was deleted");
    await inspect(page, "delete-anyway");
    await apply(page, "Delete anyway");
    expect(await keys.get("config")).toBeUndefined();
    await waitFor("the next write", () => keys.get("beat"));
    await page.reload();
    await press(page, "Undo…");
    await see(page, "1 to put, 0 to delete, 1 to skip");
    await apply(page);
    expect((await keys.get("config")).value).toBe("kept");
    stop.abort();
    await writing;
  });

  test("the dialog warns before broken JSON replaces valid JSON, and only then", async () => {
    const keys = started().etcd.keyspace("");
    await keys.put("json", '{"on":true}');
    const page = await openKey("json");
    const steps = [
      ['{"on":false}', "Apply"],
      ['{"on":<img src=x>', "Save anyway"],
      ["still none", "Apply"],
    ];
    for (const [at, [text, button]] of steps.entries()) {
      await see(page, `Version ${at + 1},`);
      await page.getByLabel("Value", { exact: true }).fill(text);
      await press(page, "Save…");
      await see(page, "It is written only if");
      expect(await page.getByText("the new one is not").count()).toBe(Number(button !== "Apply"));
      if (button !== "Apply") await inspect(page, "broken-json");
      await apply(page, button);
      expect((await keys.get("json")).value).toBe(text);
    }
  });

  test("a save whose response is lost has an unknown outcome, and a second attempt writes nothing", async () => {
    const page = await openKey("lost");
    await page.getByLabel("Value", { exact: true }).fill("once");
    await page.route("**/api/change?*", (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await press(page, "Save…");
    await press(page, "Apply");
    await see(page, "The outcome is unknown");
    await inspect(page, "lost-response");
    await apply(page);
    expect(await started().etcd.keyspace("").get("lost")).toMatchObject({ value: "once", version: 1 });
  });

  test("a save succeeds if the member has written it, but its response does not reach the console", async () => {
    const { hostname, port } = new URL(started().cluster.endpoints[0]);
    const relay = createServer((near) => {
      const far = connect(Number(port), hostname);
      near.on(
        "data",
        (bytes) =>
          bytes.includes("swallowed") &&
          far
            .unpipe(near)
            .once("data", () => near.destroy())
            .resume(),
      );
      pipeline(near, far, near, () => undefined);
    });
    onTestFinished(() => void relay.close());
    await once(relay.listen(0, "127.0.0.1"), "listening");
    const page = await openKey("cut", { endpoints: [`127.0.0.1:${relay.address().port}`] });
    await page.getByLabel("Value", { exact: true }).fill("swallowed");
    await press(page, "Save…");
    await apply(page);
    expect(await started().etcd.keyspace("").get("cut")).toMatchObject({ value: "swallowed", version: 1 });
  });

  test("at 375 px, the editor opens inside the window, from a link and from a long list", async () => {
    await Promise.all(
      Array.from({ length: 60 }, (_, at) =>
        started()
          .etcd.keyspace("list/")
          .put(`${100 + at}`, `v${at}`),
      ),
    );
    const page = await openKey("list/100");
    await page.setViewportSize({ width: 375, height: 667 });
    const editor = page.getByLabel("Value", { exact: true });
    const expectInWindow = async (value) => {
      await expect.poll(() => editor.inputValue(), soon).toBe(value);
      await see(card(page, "Keys"), "159");
      const isInside = ({ x, y, width, height }) => x >= 0 && y >= 0 && x + width <= 375 && y + height <= 667;
      await expect.poll(() => editor.boundingBox(), soon).toSatisfy(isInside);
    };
    await page.reload();
    await expectInWindow("v0");
    await follow(page, "159");
    await expectInWindow("v59");
    await inspect(page, "narrow-editor");
  });
});
