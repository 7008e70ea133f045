/** Reads the options for TLS and for the user. `flagPrefix` is the start of their names: empty, or `dest-` for a mirror. */
import { errorText } from "@quorate/base";
import type { TlsOptions, User } from "@quorate/client";
import { keyPairProblem, parseCertificates, pemText } from "@quorate/platform";
import { pemPath } from "../credentials-folder.ts";
import { CommandError, Exit, type Io } from "../io.ts";
import type { Options } from "../pflag.ts";
import { renewedTls } from "../renewed-tls.ts";

export type FlagPrefix = "" | "dest-";

/** The flags that name files for TLS. */
export const tlsFileFlags: readonly string[] = ["cacert", "cert", "key", "credentials", "cluster-key"];

function readPem(io: Io, options: Options, flagPrefix: FlagPrefix, name: string): string | undefined {
  const option = flagPrefix + name;
  const path = pemPath(options, name, flagPrefix);
  if (path === "") {
    if (!options.given(option)) return undefined;
    throw new CommandError(Exit.badArgs, `empty string is passed to --${option} option`);
  }
  try {
    return pemText(io.readFile(path));
  } catch (error) {
    throw new CommandError(Exit.badArgs, errorText(error));
  }
}

function readTls(io: Io, options: Options, flagPrefix: FlagPrefix): TlsOptions | undefined {
  const [cert, key, ca] = ["cert", "key", "cacert"].map((name) => readPem(io, options, flagPrefix, name));
  try {
    // Without a certificate in the file, Node would trust its own list of CAs.
    if (ca !== undefined) parseCertificates(ca);
  } catch (error) {
    throw new CommandError(
      Exit.badArgs,
      `--${flagPrefix}cacert ${pemPath(options, "cacert", flagPrefix)}: ${errorText(error)}`,
    );
  }
  const insecureSkipVerify = flagPrefix === "" && options.bool("insecure-skip-tls-verify");
  const secured = cert !== undefined || key !== undefined || ca !== undefined || insecureSkipVerify;
  // An attacker who forges the records chooses the hosts, so the certificates must name the domain.
  const domain = flagPrefix === "" && !options.bool("insecure-discovery") ? options.string("discovery-srv") : "";
  if (!secured && domain === "" && options.bool(`${flagPrefix}insecure-transport`)) return undefined;
  if ((cert === undefined) !== (key === undefined)) {
    const paths = `key: ${options.string(`${flagPrefix}key`)}, cert: ${options.string(`${flagPrefix}cert`)}`;
    throw new CommandError(Exit.badArgs, `KeyFile and CertFile must both be present[${paths}]`);
  }
  const problem = cert === undefined || key === undefined ? undefined : keyPairProblem(cert, key);
  if (problem !== undefined) throw new CommandError(Exit.badArgs, problem);
  return { ca, cert, key, insecureSkipVerify, ...(domain !== "" && { serverName: domain }) };
}

/** Returns undefined for connections without TLS. The result follows changes of the files. */
export async function openTls(io: Io, options: Options, flagPrefix: FlagPrefix): Promise<TlsOptions | undefined> {
  if (flagPrefix !== "" || !options.given("cluster-key")) {
    const warning = "Warning: cannot use the renewed TLS files, so the previous ones stay in use";
    return renewedTls(
      () => readTls(io, options, flagPrefix),
      (problem) => io.err(`${warning}: ${problem}\n`),
    );
  }
  const other = tlsFileFlags.find((name) => name !== "cluster-key" && options.given(name));
  if (other !== undefined) throw new CommandError(Exit.badArgs, `--cluster-key replaces --${other}; leave one out`);
  const { exposureOf, rootCredentials } = await import("@quorate/platform/cluster-key");
  const path = options.string("cluster-key");
  let renewed: TlsOptions | undefined;
  const first = await rootCredentials(path, (next) => {
    renewed = next;
  }).catch((error: unknown) => {
    throw new CommandError(Exit.badArgs, `--cluster-key: ${errorText(error)}`);
  });
  const exposure = exposureOf(path);
  if (exposure !== undefined) io.err(`Warning: ${exposure}\n`);
  return { ...first, renewed: () => renewed ?? first, insecureSkipVerify: options.bool("insecure-skip-tls-verify") };
}

/** Returns the name in `--user`, without a password. */
export function userName(options: Options, flagPrefix: FlagPrefix = ""): string {
  const user = options.string(`${flagPrefix}user`);
  return options.string(`${flagPrefix}password`) === "" ? user.replace(/:.*/s, "") : user;
}

/** Returns undefined for requests without a user. Asks for a missing password. */
export async function readUser(io: Io, options: Options, flagPrefix: FlagPrefix): Promise<User | undefined> {
  const user = options.string(`${flagPrefix}user`);
  if (user === "") return undefined;
  const name = userName(options, flagPrefix);
  const given = name === user ? options.string(`${flagPrefix}password`) : user.slice(name.length + 1);
  const password =
    given !== "" || name !== user
      ? given
      : await io.readSecret(flagPrefix === "" ? "Password: " : "Destination Password: ");
  if (password !== "") return { name, password };
  throw new CommandError(
    Exit.badArgs,
    `--${flagPrefix}user has no password; use --${flagPrefix}user=name:password or --${flagPrefix}password`,
  );
}
