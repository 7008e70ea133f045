/**
 * The three steps that replace a cluster key. Members with the files of neighbouring steps accept each other.
 *
 * etcd's Go library reads its certificate for each connection, but `ca.pem` only at the start of the program. Suppose
 * that such a program starts with generation 1, and gets new files during a rotation. It then shows generation 2, but
 * still trusts only generation 1, and no member can see that. After `drop`, it would refuse all members.
 *
 * So `drop` keeps a cross certificate, in which the old CA of the clients signs the new one, and the client ports go on
 * showing it. That grants the old generation nothing, because the new CA never signs the old one.
 */
import { createGeneration, crossSign } from "./certificates.ts";
import { type CaRole, type ClusterKey, type Generation, newest } from "./key-file.ts";

/**
 * The key keeps the cross certificates of this many rotations, and a port shows one more during the next. TLS libraries
 * limit the length of a chain: rustls takes six intermediate certificates, and Java ten in all.
 */
export const crossCertificatesMax = 5;

/** Returns the cross certificates that follow a certificate of `signing`, for those who trust only an older CA. */
export async function chainOf(key: ClusterKey, signing: Generation, role: CaRole): Promise<readonly string[]> {
  const older = key.find((one) => one !== signing && signing === newest(key));
  const kept = role === "clients" ? (older ?? signing).chain : [];
  return older === undefined ? kept : [await crossSign(signing[role], older[role]), ...kept];
}

export const rotationSteps = ["trust", "sign", "drop"] as const;
export type RotationStep = (typeof rotationSteps)[number];

export function nextStep(key: ClusterKey): RotationStep {
  if (key.length === 1) return "trust";
  return newest(key) === key[0] ? "drop" : "sign";
}

/** Takes the next step. */
export async function rotated(key: ClusterKey): Promise<ClusterKey> {
  const [signing, other] = key;
  if (other === undefined) return [signing, await createGeneration(signing.number + 1)];
  if (nextStep(key) === "sign") return [other, signing];
  return [{ ...signing, chain: (await chainOf(key, signing, "clients")).slice(0, crossCertificatesMax) }];
}
