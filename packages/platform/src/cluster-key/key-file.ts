/** The format of the cluster key: a PEM file with two CAs for each generation, and their keys. */
import { createPrivateKey, type KeyObject, type X509Certificate } from "node:crypto";
import { statSync } from "node:fs";
import { errorText } from "@quorate/base";
import { parsed } from "../tls/files.ts";
import { subjectText } from "../tls/names.ts";
import { parseCertificates, pemText } from "../tls/pem.ts";
import { jsonBlock, parseJsonBlocks } from "./json-block.ts";
import { parseRevocations, type Revocation, revocationBlock } from "./revocations.ts";

export interface CaKeyPair {
  readonly certificate: X509Certificate;
  readonly key: KeyObject;
}

export type CaRole = "members" | "clients";

export interface Generation extends Readonly<Record<CaRole, CaKeyPair>> {
  /** Rises with each rotation. */
  readonly number: number;
  /** Those that were made while this was the newest generation. They count for the older one too. */
  readonly revocations: readonly Revocation[];
  /**
   * Cross certificates in PEM, which lead from `clients` to the CAs of dropped generations, newest first. Only the
   * oldest generation of a key has any. `rotation.ts` says why.
   */
  readonly chain: readonly string[];
}

/** Members sign with the first generation, and trust both. */
export type ClusterKey = readonly [signing: Generation] | readonly [signing: Generation, other: Generation];

export const caName = (role: CaRole, number: number): string => `Quorate ${role} generation ${number}`;

/** Reads the name of a CA from `caName`, or from the manual's recipe for OpenSSL, which has no number. */
export function parseCaName(name = ""): {
  readonly role: string | undefined;
  readonly number: number | undefined;
} {
  const [, role, number] = /^CN=(?:Quorate )?(members|clients)(?: generation (\d+))?$/m.exec(name) ?? [];
  return { role, number: number === undefined ? undefined : Number(number) };
}

/** Tells the generations of different keys apart. It is no secret. */
export const fingerprintOf = ({ members }: Generation): string =>
  members.certificate.fingerprint256.replaceAll(":", "").slice(0, 12).toLowerCase();

export const newest = ([first, second]: ClusterKey): Generation =>
  second !== undefined && second.number > first.number ? second : first;

export const casOf = (key: ClusterKey): CaKeyPair[] => key.flatMap(({ members, clients }) => [members, clients]);

export const hasSigned = (ca: CaKeyPair, certificate: X509Certificate): boolean =>
  certificate.verify(ca.certificate.publicKey);

export const revocationsOf = (key: ClusterKey): Revocation[] => key.flatMap(({ revocations }) => revocations);

/** @param fingerprint of the generation that holds it. Default: the newest one. */
export function withRevocation(key: ClusterKey, revocation: Revocation, fingerprint?: string): ClusterKey {
  if (revocationsOf(key).some(({ id }) => id === revocation.id)) return key;
  const holder = key.find((one) => fingerprintOf(one) === fingerprint) ?? newest(key);
  const add = (one: Generation): Generation =>
    one === holder ? { ...one, revocations: [...one.revocations, revocation] } : one;
  return key.length === 1 ? [add(key[0])] : [add(key[0]), add(key[1])];
}

const keyBlock = /-----BEGIN ([A-Z ]*PRIVATE KEY)-----[\s\S]*?-----END \1-----/g;

function privateKeys(text: string): KeyObject[] {
  if (/BEGIN ENCRYPTED|Proc-Type: *4,ENCRYPTED/.test(text))
    throw new Error("a private key is encrypted; decrypt it with 'openssl pkey'");
  try {
    return (text.match(keyBlock) ?? []).map((block) => createPrivateKey(block));
  } catch (cause) {
    throw new Error(`a private key is damaged: ${errorText(cause)}`, { cause });
  }
}

const subjectOf = (certificate: X509Certificate): string => JSON.stringify(subjectText(certificate));

function toCa(certificate: X509Certificate, keys: readonly KeyObject[]): CaKeyPair {
  const subject = subjectOf(certificate);
  if (!certificate.ca) throw new Error(`${subject} is no CA certificate, so this is no cluster key`);
  const key = keys.find((one) => certificate.checkPrivateKey(one));
  if (key !== undefined) return { certificate, key };
  throw new Error(`the private key of ${subject} is missing; the file is cut short, or is no cluster key`);
}

function toGeneration([members, clients]: readonly CaKeyPair[], fallback: number): Generation[] {
  if (members === undefined || clients === undefined) return [];
  const first = parseCaName(members.certificate.subject);
  const second = parseCaName(clients.certificate.subject);
  if (first.role === "clients" || second.role === "members" || (first.number ?? 1) !== (second.number ?? 1)) {
    const found = `${subjectOf(members.certificate)} stands before ${subjectOf(clients.certificate)}`;
    throw new Error(
      `the CAs are in the wrong order: ${found}; put that of the members first, and then that of the clients of the same generation`,
    );
  }
  return [{ members, clients, number: first.number ?? fallback, revocations: [], chain: [] }];
}

const chainBlock = "cross certificates";

/** An item of that block. It ends together with the generation that has this fingerprint. */
interface StoredChain {
  readonly generation: string;
  readonly chain: readonly string[];
}

/** Tells whether the certificates of `clients` would pass as those of members. */
const opensPeerPort = ({ certificate }: CaKeyPair, { certificate: { publicKey } }: CaKeyPair): boolean =>
  certificate.publicKey.equals(publicKey) || certificate.verify(publicKey);

/** @throws Error that names the cause, and quotes no secret. */
export function parseClusterKey(bytes: Uint8Array): ClusterKey {
  const text = pemText(bytes);
  if (text.match(/-----BEGIN /g)?.length !== text.match(/-----END [A-Z ]+-----/g)?.length)
    throw new Error("the file is cut short; copy it again");
  const keys = privateKeys(text);
  const all = parseCertificates(text).map((certificate) => toCa(certificate, keys));
  // Another tool writes no numbers.
  const [first = 0, , second = first] = all.map(({ certificate }) => Date.parse(certificate.validFrom));
  const isNumbered = all.some(({ certificate }) => /^CN=Quorate members /m.test(certificate.subject));
  const [signing] = toGeneration(all, !isNumbered && first > second ? 2 : 1);
  const [other] = toGeneration(all.slice(2), !isNumbered && first <= second ? 2 : 1);
  if (signing === undefined || ![2, 4].includes(all.length)) {
    const expected = "two, first that of the members and then that of the clients, or four during a rotation";
    throw new Error(`the number of CAs is ${all.length}; a cluster key has ${expected}`);
  }
  const chains = parseJsonBlocks(chainBlock, text) as StoredChain[];
  const withChain = (one: Generation): Generation => ({
    ...one,
    chain: chains.find(({ generation }) => generation === fingerprintOf(one))?.chain ?? [],
  });
  const key: ClusterKey = other === undefined ? [withChain(signing)] : [withChain(signing), withChain(other)];
  if (key.some(({ clients }) => key.some(({ members }) => opensPeerPort(clients, members))))
    throw new Error("every client could act as a member, because their CA is that of the members or signed by it");
  return parseRevocations(text).reduce((sum, { generation, ...one }) => withRevocation(sum, one, generation), key);
}

/** The keys are last, so that a file is refused wherever it is cut. */
export function clusterKeyText(key: ClusterKey): string {
  const all = casOf(key);
  const revoked = key.flatMap((one) => one.revocations.map((each) => ({ ...each, generation: fingerprintOf(one) })));
  const keys = all.map((one) => one.key.export({ type: "pkcs8", format: "pem" }));
  const chains = key
    .filter(({ chain }) => chain.length > 0)
    .map((one): StoredChain => ({ generation: fingerprintOf(one), chain: one.chain }));
  const blocks = [revocationBlock(revoked), jsonBlock(chainBlock, chains)];
  return [...blocks, ...all.map(({ certificate }) => certificate), ...keys].join("");
}

/** @throws Error that names the file. */
export const readClusterKey = (path: string): ClusterKey => parsed(path, parseClusterKey);

/** Windows reports the same mode for all files. */
export const isReadableByAll = (path: string): boolean =>
  process.platform !== "win32" && ((statSync(path, { throwIfNoEntry: false })?.mode ?? 0) & 0o004) !== 0;

/** Returns a warning if all users can read the file. */
export function exposureOf(path: string): string | undefined {
  if (!isReadableByAll(path)) return undefined;
  return `all users of this machine can read the cluster key ${path}, which is root access to the cluster; set its mode with chmod 600`;
}
