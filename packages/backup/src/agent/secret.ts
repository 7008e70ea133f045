/** Finds the secret for the marks of an agent that encrypts. It stays out of the target, and no reader needs it. */
import { createHash, randomBytes } from "node:crypto";
import { link, mkdir, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { dirname, join, resolve, sep } from "node:path";
import { errorText, type Logger } from "@quorate/base";
import { stateHome, syncName } from "@quorate/platform";

const secretBytes = 32;

const toSecret = (text: string): Uint8Array => createHash("sha256").update(`quorate backup marks\n${text}`).digest();
const newText = (): string => randomBytes(secretBytes).toString("hex");

/** Two agents that start together get the same text, because a link replaces no file. */
async function createOnce(path: string): Promise<void> {
  const part = `${path}.${randomBytes(4).toString("hex")}.part`;
  try {
    await writeFile(part, `${newText()}\n`, { mode: 0o600, flush: true });
    await link(part, path).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    });
    await syncName(path);
  } finally {
    await rm(part, { force: true });
  }
}

async function storedText(target: string): Promise<string> {
  const path = join(stateHome(), "quorate-backup-agent", "secret");
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const folder = await realpath(target).catch(() => resolve(target));
  if (join(await realpath(dirname(path)), sep).startsWith(join(folder, sep)))
    throw new Error(`${path} lies in the target`);
  const text = await readFile(path, "utf8").catch(() => createOnce(path).then(() => readFile(path, "utf8")));
  if (text.trim().length < 2 * secretBytes) throw new Error(`${path} is damaged, so delete it`);
  return text.trim();
}

/**
 * Never fails: without a stored secret, the agent uses one that lasts as long as its process.
 *
 * @param clusterKey the text of the cluster key, if the agent logs in with it. It outlasts a pod, unlike its files.
 */
export async function agentSecret(target: string, clusterKey: string, logger: Logger): Promise<Uint8Array> {
  // The rest of the file changes with each revocation.
  const privateKey = /-----BEGIN [A-Z ]*PRIVATE KEY-----([^-]+)/.exec(clusterKey)?.[1];
  if (privateKey !== undefined) return toSecret(privateKey.replaceAll(/\s/g, ""));
  try {
    return toSecret(await storedText(target));
  } catch (error) {
    logger.log("warn", "cannot store the agent's secret, so a restarted agent may not notice a rollback", {
      error: errorText(error),
      advice: "Set XDG_STATE_HOME to a lasting folder outside the target.",
    });
    return toSecret(newText());
  }
}
