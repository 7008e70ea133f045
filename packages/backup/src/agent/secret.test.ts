import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { agentSecret } from "./secret.ts";

let home = "";
const logger = { log: vi.fn() };
const folder = () => join(home, "quorate-backup-agent");

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "quorate-secret-"));
  vi.stubEnv("XDG_STATE_HOME", home);
  logger.log.mockClear();
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

test("agents that start together or later share one secret, which only their user can read", async () => {
  const [first, second] = await Promise.all([1, 2].map(() => agentSecret("s3://b", "", logger)));
  expect([second, await agentSecret("s3://b", "", logger)]).toEqual([first, first]);
  expect([readdirSync(folder()), logger.log.mock.calls]).toEqual([["secret"], []]);
  if (process.platform !== "win32") expect(statSync(join(folder(), "secret")).mode & 0o777).toBe(0o600);
});

test("an agent stores no secret inside its target, and warns", async () => {
  expect(await agentSecret(home, "", logger)).not.toEqual(await agentSecret(home, "", logger));
  expect(readdirSync(folder())).toEqual([]);
  expect(logger.log.mock.calls[0][2].error).toContain("lies in the target");
});

test("an agent does not take an emptied file for its secret", async () => {
  await agentSecret("s3://b", "", logger);
  writeFileSync(join(folder(), "secret"), "");
  expect(await agentSecret("s3://b", "", logger)).not.toEqual(await agentSecret("s3://b", "", logger));
  expect(logger.log.mock.calls[0][2].error).toContain("is damaged");
});

test("the secret from a cluster key depends only on its private key, and needs no file", async () => {
  const secretOf = (key, rest) =>
    agentSecret("s3://b", `-----BEGIN PRIVATE KEY-----\n${key}\n-----END PRIVATE KEY-----\n${rest}`, logger);
  expect(await secretOf("AAAA", "")).toEqual(await secretOf("AAAA", "a revocation"));
  expect(await secretOf("AAAA", "")).not.toEqual(await secretOf("BBBB", ""));
  expect(readdirSync(home)).toEqual([]);
});
