/** What members, their tools and clients get from a cluster key. */
import { createSecureContext } from "node:tls";
import { contextDefaults, stampOf } from "../tls/files.ts";
import type { TlsMaterial, TlsPolicy, TlsVersions } from "../tls/policy.ts";
import { anchorOf, type CertificateSubject, issue } from "./certificates.ts";
import { followFile } from "./following.ts";
import { type ClusterKey, type Generation, newest, readClusterKey, revocationsOf, type CaRole } from "./key-file.ts";
import { marksFor } from "./revocations.ts";
import { chainOf } from "./rotation.ts";
import { certificateRefusal } from "./trust.ts";

/** In PEM. */
export type PemCredentials = Readonly<Record<"ca" | "cert" | "key", string>>;

const anchorsOf = async (key: ClusterKey, role: CaRole): Promise<string> =>
  (await Promise.all(key.map((one) => anchorOf(one[role])))).join("");

/** @param user empty for a client that logs in with a password. */
export async function clientCredentials(
  key: ClusterKey,
  user: string,
  { generation = key[0], validDays }: { readonly generation?: Generation; readonly validDays?: number } = {},
): Promise<PemCredentials> {
  const units = marksFor(revocationsOf(key), user);
  const pair = await issue(generation.clients, { commonName: user, units, usages: ["clientAuth"], validDays });
  return { ...pair, ca: await anchorsOf(key, "clients") };
}

/** @param onRenewed receives new credentials when the file changes. A file that is half copied is ignored. */
export function rootCredentials(
  path: string,
  onRenewed: (credentials: PemCredentials) => void,
): Promise<PemCredentials> {
  const read = async (): Promise<PemCredentials> => await clientCredentials(readClusterKey(path), "root");
  followFile(path, stampOf(path), () => read().then(onRenewed));
  return read();
}

async function portCredentials(
  key: ClusterKey,
  signing: Generation,
  role: CaRole,
  holder: CertificateSubject,
): Promise<PemCredentials> {
  const pair = await issue(signing[role], holder);
  const chain = await chainOf(key, signing, role);
  return { cert: pair.cert + chain.join(""), key: pair.key, ca: await anchorsOf(key, role) };
}

/**
 * Issues the files of a member that runs with etcd's flags for TLS. The JSON gateway of etcd calls its own client port
 * with that port's certificate. So this one is valid for a client too, and names no user.
 */
export async function memberCredentials(
  key: ClusterKey,
  { name, ...terms }: Pick<CertifiedMachine, "name" | "hosts"> & Pick<CertificateSubject, "validDays">,
): Promise<Record<CaRole, PemCredentials>> {
  const forRole = (role: CaRole, commonName: string): Promise<PemCredentials> =>
    portCredentials(key, newest(key), role, { ...terms, commonName, usages: ["serverAuth", "clientAuth"] });
  return { members: await forRole("members", name), clients: await forRole("clients", "") };
}

export interface CertifiedMachine {
  /** Of the cluster key. */
  readonly file: string;
  readonly name: string;
  /** The names and addresses at which it is called. */
  readonly hosts: readonly string[];
  readonly versions: TlsVersions;
}

/** Issues the certificate of a machine's peer port or client port. It stays in memory. */
export async function materialFor(key: ClusterKey, role: CaRole, machine: CertifiedMachine): Promise<TlsMaterial> {
  const { file, name, hosts, versions } = machine;
  const usages = role === "members" ? (["serverAuth", "clientAuth"] as const) : (["serverAuth"] as const);
  const own = await portCredentials(key, key[0], role, { commonName: name, usages, hosts });
  const server = { ...contextDefaults(versions), ...own, ca: key.map((one) => one[role].certificate).join("") };
  const context = createSecureContext(server);
  const certificates = key.map((one) => ({ file, certificate: one[role].certificate }));
  return {
    server,
    serverContext: context,
    clientContext: context,
    revoked: [],
    certificates,
    refusalOf: (certificate) => certificateRefusal(key, role, certificate),
  };
}

/** Members do not check each other's names or addresses, because each member can issue a certificate for any name. */
export const keyPolicy = (material: () => TlsMaterial): TlsPolicy => ({
  material,
  requireClientCertificate: true,
  allowedCommonNames: [],
  allowedHostnames: [],
  checkClientAddress: false,
  trustAnyServer: false,
  ignoresServerName: true,
});
