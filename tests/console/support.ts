/** Starts `quorate console`, and opens it in Chromium. With SCREENSHOTS=DIRECTORY, the tests leave pictures there. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { connect, type Etcd } from "@quorate/client";
import { type Browser, chromium, type Locator, type Page } from "playwright-core";
import { afterAll, expect, onTestFinished } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { type ClusterOptions, ownBinary, type Program, type Scope, ServerCluster } from "../support/index.ts";

const executablePath = process.env["CHROMIUM"] ?? "/usr/bin/chromium";
export const hasBrowser: boolean = existsSync(executablePath);

let browser: Promise<Browser> | undefined;
afterAll(async () => await (await browser)?.close());

/** Three members in the zones a, b and c. etcd has no zones. */
export async function startCluster(
  options: ClusterOptions,
  scope: Scope = scopeOfTest(),
): Promise<{ cluster: ServerCluster; etcd: Etcd }> {
  const cluster = await ServerCluster.create(scope, options);
  if (options.program === "quorate") cluster.members.forEach(({ flags }, at) => flags.push(`--zone=${"abc"[at]}`));
  cluster.startAll();
  await cluster.ready();
  const etcd = connect({ endpoints: cluster.endpoints, timeoutMs: 20_000 });
  scope.defer(() => etcd.close());
  return { cluster, etcd };
}

export async function startConsole(
  { endpoints }: ServerCluster,
  ...flags: string[]
): Promise<{ url: string; program: Program }> {
  const args = ["console", `--endpoints=${endpoints.join()}`, ...flags];
  const program = scopeOfTest().spawn({ name: "console", command: ownBinary("quorate"), args });
  return { url: (await program.waitForOutput(/http:\S+/))[0], program };
}

export const sharedBrowser = (): Promise<Browser> => (browser ??= chromium.launch({ executablePath }));

/** The test fails if the page throws, opens an alert, breaks its own policy, or asks another server. */
export async function open(url: string): Promise<Page> {
  const context = await (await sharedBrowser()).newContext({ viewport: { width: 1200, height: 760 } });
  context.setDefaultTimeout(30_000);
  const page = await context.newPage();
  const surprises: string[] = [];
  page.on("pageerror", (error) => surprises.push(String(error)));
  page.on("dialog", (dialog) => page.listenerCount("dialog") > 1 || surprises.push(dialog.message()));
  page.on("console", (line) => line.text().includes("Content Security Policy") && surprises.push(line.text()));
  page.on("request", (sent) => sent.url().startsWith(new URL(url).origin) || surprises.push(sent.url()));
  onTestFinished(async () => {
    await context.close();
    expect(surprises).toEqual([]);
  });
  await page.goto(url);
  return page;
}

/** Waits until a text is visible. A failure shows what the page says instead. */
export async function see(within: Page | Locator, text: string | RegExp): Promise<void> {
  await within
    .getByText(text)
    .first()
    .waitFor()
    .catch(async () => {
      const page = "page" in within ? within.page() : within;
      expect.fail(`no ${text} in:\n${await page.locator("body").innerText()}`);
    });
}

export const card = (page: Page, name: string): Locator => page.getByRole("region", { name, exact: true });

export const press = (within: Page | Locator, name: string | RegExp): Promise<void> =>
  within.getByRole("button", { name, exact: true }).click();

export const follow = (within: Page | Locator, name: string): Promise<void> =>
  within.getByRole("link", { name, exact: true }).click();

/** Runs an action that must make the browser ask a question, and answers it. */
export async function answering(page: Page, answer: "accept" | "dismiss", act: () => Promise<unknown>): Promise<void> {
  await Promise.all([page.waitForEvent("dialog").then((dialog) => dialog[answer]()), act()]);
}

export const goTo = (page: Page, name: string): Promise<void> =>
  page.getByRole("navigation", { name: "Screens" }).getByRole("link", { name }).click();

/** Confirms the open dialog, and returns the command that it has shown. */
export async function apply(page: Page, button = "Apply"): Promise<string> {
  const dialog = page.getByRole("dialog");
  const command = await dialog.locator(".command code").innerText();
  await press(dialog, button);
  await dialog.waitFor({ state: "detached" }).catch(async () => expect.fail(await dialog.innerText()));
  return command;
}

/** Checks that the screen fits into a narrow window. */
export async function inspect(page: Page, name: string): Promise<void> {
  const shoot = async (variant: string): Promise<void> => {
    const directory = process.env["SCREENSHOTS"];
    if (directory !== undefined)
      await page.screenshot({ path: join(directory, `${name}${variant}.png`), fullPage: true });
  };
  await shoot("");
  await page.emulateMedia({ colorScheme: "dark" });
  await page.setViewportSize({ width: 375, height: 760 });
  await expect.poll(() => page.evaluate("document.documentElement.scrollWidth"), { timeout: 10_000 }).toBe(375);
  await shoot("-narrow-dark");
  await page.emulateMedia({ colorScheme: "light" });
  await page.setViewportSize({ width: 1200, height: 760 });
}
