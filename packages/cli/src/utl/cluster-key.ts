/** What the commands under `quorateutl cluster-key` do. Each one returns its output. */
import { realpathSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { shellCommand } from "@quorate/api";
import { cleanSetting, settingItems } from "@quorate/base";
import {
  certificateRevocation,
  type ClusterKey,
  createGeneration,
  exposureOf,
  fingerprintOf,
  nextStep,
  readClusterKey,
  readIssued,
  revocationText,
  rotated,
  type RotationStep,
  rotationSteps,
  saveKey,
  saveNewKey,
  userRevocation,
  withRevocation,
} from "@quorate/platform/cluster-key";
import { CommandError, Exit } from "../io.ts";
import { colonWarning, issueClient, issueMember, rootCommand } from "./cluster-key-issue.ts";
import type { UtlContext } from "./context.ts";
import type { issueOptions, revokeOptions, rotateOptions } from "./flags.ts";

const rotateCommand = (path: string, step: RotationStep): string =>
  `\`${shellCommand("quorateutl", "cluster-key", "rotate", path, "--step", step)}\``;

function read({ io }: UtlContext, path: string): ClusterKey {
  const key = readClusterKey(path);
  const exposure = exposureOf(path);
  if (exposure !== undefined) io.err(`Warning: ${exposure}\n`);
  return key;
}

const lockAttemptsMax = 100;

/**
 * Runs `change` under a lock. Otherwise two commands could both read the old file, and one change would be lost. The
 * lock is on the folder, because a save replaces the file.
 */
async function whileLocked(
  { disk }: UtlContext,
  path: string,
  change: () => Promise<string> | string,
): Promise<string> {
  if (disk.info(path)?.kind !== "file") return await change();
  const folder = dirname(realpathSync(path));
  for (let attempt = 0; attempt < lockAttemptsMax; attempt++, await sleep(100)) {
    const lock = await disk.lockDirectory(folder);
    try {
      if (lock !== undefined) return await change();
    } finally {
      lock?.release();
    }
  }
  throw new CommandError(Exit.error, `another process has locked ${folder}`, "Nothing was changed. Try again.");
}

export const revoke = (c: UtlContext<typeof revokeOptions>, path: string): Promise<string> =>
  whileLocked(c, path, () => addRevocations(c, path));

export const rotate = (c: UtlContext<typeof rotateOptions>, path: string): Promise<string> =>
  whileLocked(c, path, () => takeStep(c, path));

export async function create({ disk }: UtlContext, path: string): Promise<string> {
  if (disk.info(path) !== undefined) {
    const advice = `Nothing was changed. To replace the key of a cluster, begin with ${rotateCommand(path, "trust")}.`;
    throw new CommandError(Exit.error, `${path} exists already`, advice);
  }
  await saveNewKey(path, [await createGeneration(1)]);
  return `Wrote ${path}. Copy it to each member, and keep it secret: it is root access to the cluster.\n`;
}

export async function issueCredentials(c: UtlContext<typeof issueOptions>, path: string): Promise<string> {
  const { options } = c;
  if (options.out === "") throw new CommandError(Exit.badArgs, "--out is missing; name a folder for the files");
  if (options.days === 0) throw new CommandError(Exit.badArgs, "--days must be at least 1");
  return await (options.given("member") || options.given("hosts") ? issueMember : issueClient)(c, path, read(c, path));
}

async function addRevocations(c: UtlContext<typeof revokeOptions>, path: string): Promise<string> {
  const isByUser = c.options.given("user");
  const texts = c.options.get(isByUser ? "user" : "cert").map((text) => cleanSetting(text));
  if (isByUser === c.options.given("cert") || texts.includes(""))
    throw new CommandError(
      Exit.badArgs,
      "name either one certificate with --cert FILE, or all of a user with --user NAME",
    );
  if (isByUser && texts.some((text) => text.includes(":"))) c.io.err(colonWarning);
  const key = read(c, path);
  // A comma may separate two users, or be a part of one name. So the command revokes the parts and the whole.
  const usersIn = (text: string): string[] => (text.includes(",") ? [...settingItems(text), text] : [text]);
  const revocations = isByUser
    ? [...new Set(texts.flatMap(usersIn))].map((user) => userRevocation(user))
    : texts.flatMap((cert) => readIssued(key, cert).map(certificateRevocation));
  await saveKey(
    path,
    revocations.reduce((sum, one) => withRevocation(sum, one), key),
  );
  return [
    `${path} now revokes ${revocations.map(revocationText).join(" and ")}.`,
    isByUser
      ? "The file has no list of users, so check the spelling and the case. Credentials that you issue from it from now on are valid."
      : "Other certificates of the same user stay valid, also earlier ones from that folder. --user revokes them all.",
    "A proxy that trusts ca.pem reads no revocations. A rotation of the key ends the access through it.",
    "The revocation takes effect when you copy the file to every member; they need no restart. This names those that lack it:",
    `  ${rootCommand(c, path, ["doctor"])}\n`,
  ].join("\n");
}

function stateText(path: string, key: ClusterKey): string {
  const [signing, other] = key.map((one) => `generation ${one.number} (${fingerprintOf(one)})`);
  return `${path} signs with ${signing}, and trusts ${other === undefined ? "no other" : `also ${other}`}.`;
}

const afterwards: Readonly<Record<RotationStep, string>> = {
  trust: "Then issue the credentials of all clients again.",
  sign: "Credentials of the old generation work until the next step.",
  drop: "Then the old key opens none of them. A member with files from `issue --member` accepts it until you issue these again and restart that member.",
};

/** Takes one step of a key rotation. The user must name the step, so that a retried command does not take two. */
async function takeStep(c: UtlContext<typeof rotateOptions>, path: string): Promise<string> {
  const key = read(c, path);
  const step = c.options.step.toLowerCase();
  const next = nextStep(key);
  if (step !== next) {
    const isKnown = rotationSteps.some((one) => one === step);
    const advice = `Nothing was changed. ${stateText(path, key)} The next step is ${rotateCommand(path, next)}.`;
    throw new CommandError(
      Exit.error,
      isKnown ? `${step} is not the next step` : "--step must be trust, sign or drop",
      advice,
    );
  }
  const result = await rotated(key);
  await saveKey(path, result);
  const then = `When \`quoratectl doctor\` says that it is safe, run ${rotateCommand(path, nextStep(result))}.\n`;
  return `${stateText(path, result)}\nCopy it to every member; they need no restart. ${afterwards[next]}\n${next === "drop" ? "" : then}`;
}
