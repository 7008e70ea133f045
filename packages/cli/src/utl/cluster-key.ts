/** What the commands under `quorateutl cluster-key` do. Each one returns its output. */
import { shellCommand } from "@quorate/api";
import { isHost, realPath } from "@quorate/platform";
import {
  clientCredentials,
  type ClusterKey,
  createGeneration,
  credentialPaths,
  exposureOf,
  fingerprintOf,
  memberCredentials,
  newest,
  nextStep,
  readClusterKey,
  rotated,
  type RotationStep,
  rotationSteps,
  saveCredentials,
  saveKey,
  saveNewKey,
} from "@quorate/platform/cluster-key";
import { CommandError, Exit } from "../io.ts";
import type { UtlContext } from "./context.ts";

const rotateCommand = (path: string, step: RotationStep): string =>
  `\`${shellCommand("quorateutl", "cluster-key", "rotate", path, "--step", step)}\``;

function read({ io }: UtlContext, path: string): ClusterKey {
  const key = readClusterKey(path);
  const exposure = exposureOf(path);
  if (exposure !== undefined) io.err(`Warning: ${exposure}\n`);
  return key;
}

export async function create({ disk }: UtlContext, path: string): Promise<string> {
  if (disk.info(path) !== undefined) {
    const advice = `Nothing was changed. To replace the key of a cluster, begin with ${rotateCommand(path, "trust")}.`;
    throw new CommandError(Exit.error, `${path} exists already`, advice);
  }
  saveNewKey(path, [await createGeneration(1)]);
  return `Wrote ${path}. Copy it to each member, and keep it secret: it is root access to the cluster.\n`;
}

async function issueMember({ options }: UtlContext, key: ClusterKey): Promise<string> {
  const [name, out, validDays] = [options.string("member"), options.string("out"), options.number("days")];
  const given = options.strings("hosts").map((host) => host.replace(/^\[|[\].]$/g, "").toLowerCase());
  if (name === "" || given.length === 0 || options.given("user"))
    throw new CommandError(Exit.badArgs, "a member needs --member NAME and --hosts, and has no --user");
  const wrong = given.find((host) => !isHost(host));
  if (wrong !== undefined)
    throw new CommandError(
      Exit.badArgs,
      `--hosts has ${JSON.stringify(wrong)}; write host names and addresses, without ports`,
    );
  const hosts = [...given, "localhost", "127.0.0.1", "::1"];
  const { clients, members } = await memberCredentials(key, { name, hosts, validDays });
  saveCredentials(out, clients);
  saveCredentials(out, members, "peer-");
  const flags = ["", "peer-"].map((prefix) => {
    const paths = credentialPaths(out, prefix);
    const all = [`trusted-ca-file=${paths.ca}`, `cert-file=${paths.cert}`, `key-file=${paths.key}`, "client-cert-auth"];
    return `  ${shellCommand(...all.map((flag) => `--${prefix}${flag}`))}\n`;
  });
  return `Wrote the certificates of the member ${JSON.stringify(name)}. They give access to all data. Start it with:\n${flags.join("")}`;
}

export async function issue(c: UtlContext, path: string): Promise<string> {
  const [user, out, validDays] = [c.options.string("user"), c.options.string("out"), c.options.number("days")];
  if (out === "") throw new CommandError(Exit.badArgs, "--out is missing; name a folder for the three files");
  if (user === "" && c.options.given("user")) throw new CommandError(Exit.badArgs, "--user is empty");
  if (validDays === 0) throw new CommandError(Exit.badArgs, "--days must be at least 1");
  const key = read(c, path);
  const { ca, cert, key: own } = credentialPaths(out);
  if (
    [ca, cert, own, ...Object.values(credentialPaths(out, "peer-"))].some(
      (file) => c.disk.info(file) !== undefined && realPath(file) === realPath(path),
    )
  )
    throw new CommandError(Exit.badArgs, `--out ${out} would overwrite the cluster key; name another folder`);
  if (c.options.given("member") || c.options.given("hosts")) return await issueMember(c, key);
  saveCredentials(out, await clientCredentials(key, user, { generation: newest(key), validDays }));
  return [
    `Wrote the credentials of ${user === "" ? "a client without a user" : `the user ${JSON.stringify(user)}`}. Use them with:`,
    `  ${shellCommand("quoratectl", "--credentials", out)}`,
    `  ${shellCommand("etcdctl", "--cacert", ca, "--cert", cert, "--key", own)}\n`,
  ].join("\n");
}

function stateText(path: string, key: ClusterKey): string {
  const [signing, other] = key.map((one) => `generation ${one.number} (${fingerprintOf(one)})`);
  return `${path} signs with ${signing}, and trusts ${other === undefined ? "no other" : `also ${other}`}.`;
}

const afterwards: Readonly<Record<RotationStep, string>> = {
  trust: "Then issue the credentials of all clients again.",
  sign: "Credentials of the old generation work until the next step.",
  drop: "Then the old key and its credentials open nothing, and the rotation is complete.",
};

/** The step must be named, so that a repeated command does not take two. */
export async function rotate(c: UtlContext, path: string): Promise<string> {
  const key = read(c, path);
  const [step, next] = [c.options.string("step").toLowerCase(), nextStep(key)];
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
  saveKey(path, result);
  const then = `When \`quoratectl doctor\` says that it is safe, run ${rotateCommand(path, nextStep(result))}.\n`;
  return `${stateText(path, result)}\nCopy it to every member; they need no restart. ${afterwards[next]}\n${next === "drop" ? "" : then}`;
}
