/** Reads the options for TLS and for the user. `side` is the start of their names: empty, or `dest-` for a mirror. */
import { errorText } from "@quorate/base";
import type { TlsOptions, User } from "@quorate/client";
import { keyPairProblem, parseCertificates, pemText } from "@quorate/platform";
import { CommandError, Exit, type Io } from "../io.ts";
import type { Options } from "../pflag.ts";

export type Side = "" | "dest-";

function readPem(io: Io, options: Options, option: string): string | undefined {
  const path = options.string(option);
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

export function readTls(io: Io, options: Options, side: Side): TlsOptions | undefined {
  const [cert, key, ca] = ["cert", "key", "cacert"].map((name) => readPem(io, options, side + name));
  try {
    // Without a certificate in the file, Node would trust its own list of authorities.
    if (ca !== undefined) parseCertificates(ca);
  } catch (error) {
    throw new CommandError(Exit.badArgs, `--${side}cacert ${options.string(`${side}cacert`)}: ${errorText(error)}`);
  }
  const insecureSkipVerify = side === "" && options.bool("insecure-skip-tls-verify");
  const secured = cert !== undefined || key !== undefined || ca !== undefined || insecureSkipVerify;
  // An attacker who forges the records chooses the hosts, so the certificates must name the domain.
  const domain = side === "" && !options.bool("insecure-discovery") ? options.string("discovery-srv") : "";
  if (!secured && domain === "" && options.bool(`${side}insecure-transport`)) return undefined;
  if ((cert === undefined) !== (key === undefined)) {
    const paths = `key: ${options.string(`${side}key`)}, cert: ${options.string(`${side}cert`)}`;
    throw new CommandError(Exit.badArgs, `KeyFile and CertFile must both be present[${paths}]`);
  }
  const problem = cert === undefined || key === undefined ? undefined : keyPairProblem(cert, key);
  if (problem !== undefined) throw new CommandError(Exit.badArgs, problem);
  return { ca, cert, key, insecureSkipVerify, ...(domain !== "" && { serverName: domain }) };
}

/** Returns the name in `--user`, without a password. */
export function userName(options: Options, side: Side = ""): string {
  const user = options.string(`${side}user`);
  return options.string(`${side}password`) === "" ? user.replace(/:.*/s, "") : user;
}

/** Returns undefined for requests without a user. Asks for a missing password. */
export async function readUser(io: Io, options: Options, side: Side): Promise<User | undefined> {
  const user = options.string(`${side}user`);
  if (user === "") return undefined;
  const name = userName(options, side);
  const given = name === user ? options.string(`${side}password`) : user.slice(name.length + 1);
  const password =
    given !== "" || name !== user ? given : await io.readSecret(side === "" ? "Password: " : "Destination Password: ");
  if (password !== "") return { name, password };
  throw new CommandError(
    Exit.badArgs,
    `--${side}user has no password; use --${side}user=name:password or --${side}password`,
  );
}
