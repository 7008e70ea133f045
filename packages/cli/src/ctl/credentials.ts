/** Reads the options for TLS and for the user. `flagPrefix` is the start of their names: empty, or `dest-` for a mirror. */
import { errorText } from "@quorate/base";
import type { TlsOptions, User } from "@quorate/client";
import { keyPairProblem, parseCertificates, pemText } from "@quorate/platform";
import { type PemFlag, pemPath } from "../credentials-folder.ts";
import { CommandError, Exit, type Io } from "../io.ts";
import { renewedTls } from "../renewed-tls.ts";
import type { CtlOptions } from "./global-options.ts";

export type FlagPrefix = "" | "dest-";

/** The flags that name files for TLS. */
export const tlsFileFlags = ["cacert", "cert", "key", "credentials", "cluster-key"] as const;

/** The flags with which `make-mirror` reaches its destination. */
export const destinationOptions = [
  ["dest-cert", "string", "", "File with the client certificate for the destination"],
  ["dest-key", "string", "", "File with the key of this certificate"],
  ["dest-credentials", "string", "", "Folder from quorateutl cluster-key issue for the destination"],
  ["dest-cacert", "string", "", "File with the CAs of the destination"],
  [
    "dest-insecure-transport",
    "bool",
    "true",
    "Connect without TLS, unless a certificate or an https endpoint is given",
  ],
  ["dest-user", "string", "", "User name at the destination, or name:password", { isExact: true }],
  ["dest-password", "string", "", "Password, if --dest-user does not contain it", { isExact: true }],
] as const;

/** Only `make-mirror` passes the prefix `dest-`, and it declares these flags. */
const withDestination = (options: CtlOptions): CtlOptions<typeof destinationOptions> =>
  options as CtlOptions<typeof destinationOptions>;

function readPem(
  io: Io,
  options: CtlOptions<typeof destinationOptions>,
  flagPrefix: FlagPrefix,
  name: PemFlag,
): string | undefined {
  const option = `${flagPrefix}${name}` as const;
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

function readTls(
  io: Io,
  options: CtlOptions<typeof destinationOptions>,
  flagPrefix: FlagPrefix,
): TlsOptions | undefined {
  const [cert, key, ca] = (["cert", "key", "cacert"] as const).map((name) => readPem(io, options, flagPrefix, name));
  try {
    // Without a certificate in the file, Node would trust its own list of CAs.
    if (ca !== undefined) parseCertificates(ca);
  } catch (error) {
    throw new CommandError(
      Exit.badArgs,
      `--${flagPrefix}cacert ${pemPath(options, "cacert", flagPrefix)}: ${errorText(error)}`,
    );
  }
  const insecureSkipVerify = flagPrefix === "" && options.insecureSkipTlsVerify;
  const secured = cert !== undefined || key !== undefined || ca !== undefined || insecureSkipVerify;
  // An attacker who forges the records chooses the hosts, so the certificates must name the domain.
  const domain = flagPrefix === "" && !options.insecureDiscovery ? options.discoverySrv : "";
  if (!secured && domain === "" && options.get(`${flagPrefix}insecure-transport`)) return undefined;
  if ((cert === undefined) !== (key === undefined)) {
    const paths = `key: ${options.get(`${flagPrefix}key`)}, cert: ${options.get(`${flagPrefix}cert`)}`;
    throw new CommandError(Exit.badArgs, `KeyFile and CertFile must both be present[${paths}]`);
  }
  const problem = cert === undefined || key === undefined ? undefined : keyPairProblem(cert, key);
  if (problem !== undefined) throw new CommandError(Exit.badArgs, problem);
  return { ca, cert, key, insecureSkipVerify, ...(domain !== "" && { serverName: domain }) };
}

/** Returns undefined for connections without TLS. The result follows changes of the files. */
export async function openTls(io: Io, options: CtlOptions, flagPrefix: FlagPrefix): Promise<TlsOptions | undefined> {
  if (flagPrefix !== "" || !options.given("cluster-key")) {
    const warning = "Warning: cannot use the renewed TLS files, so the previous ones stay in use";
    return renewedTls(
      () => readTls(io, withDestination(options), flagPrefix),
      (problem) => io.err(`${warning}: ${problem}\n`),
    );
  }
  const other = tlsFileFlags.find((name) => name !== "cluster-key" && options.given(name));
  if (other !== undefined) throw new CommandError(Exit.badArgs, `--cluster-key replaces --${other}; leave one out`);
  const { exposureOf, rootCredentials } = await import("@quorate/platform/cluster-key");
  const path = options.clusterKey;
  let renewed: TlsOptions | undefined;
  const first = await rootCredentials(path, (next) => {
    renewed = next;
  }).catch((error: unknown) => {
    throw new CommandError(Exit.badArgs, `--cluster-key: ${errorText(error)}`);
  });
  const exposure = exposureOf(path);
  if (exposure !== undefined) io.err(`Warning: ${exposure}\n`);
  return { ...first, renewed: () => renewed ?? first, insecureSkipVerify: options.insecureSkipTlsVerify };
}

/** Returns the name in `--user`, without a password. */
export function userName(options: CtlOptions, flagPrefix: FlagPrefix = ""): string {
  const user = withDestination(options).get(`${flagPrefix}user`);
  return withDestination(options).get(`${flagPrefix}password`) === "" ? user.replace(/:.*/s, "") : user;
}

/** Returns undefined for requests without a user. Asks for a missing password. */
export async function readUser(io: Io, options: CtlOptions, flagPrefix: FlagPrefix): Promise<User | undefined> {
  const user = withDestination(options).get(`${flagPrefix}user`);
  if (user === "") return undefined;
  const name = userName(options, flagPrefix);
  const given = name === user ? withDestination(options).get(`${flagPrefix}password`) : user.slice(name.length + 1);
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
