/** Creates the Secrets that are missing. It never changes one. */
import { errorText } from "@quorate/base";
import {
  clientCredentials,
  type ClusterKey,
  clusterKeyText,
  createGeneration,
  newest,
  parseClusterKey,
} from "@quorate/platform/cluster-key";
import type { CommandError } from "../io.ts";
import { bootstrapRecordOf, keptObject, refused, type Release } from "./release.ts";

const keyEntry = "cluster.pem";

async function createSecret(release: Release, suffix: string, files: Record<string, string>): Promise<void> {
  const data = Object.fromEntries(Object.entries(files).map(([name, pem]) => [name, btoa(pem)]));
  await release.api.create("secrets", keptObject(release, suffix, data));
  release.io.out(`Created the Secret ${release.name}-${suffix}.\n`);
}

/** @param supplied the name of the user's own Secret, or empty. */
export async function ensureKey(release: Release, supplied: string): Promise<ClusterKey> {
  const name = supplied || `${release.name}-key`;
  const refusal = (problem: string): CommandError =>
    refused(
      `the Secret ${name} ${problem}`,
      `Create it from your cluster key with \`kubectl create secret generic ${name} --from-file=${keyEntry}\`.`,
    );
  const secret = await release.api.get("secrets", name);
  if (secret === undefined) {
    if (supplied !== "") throw refusal("does not exist");
    if ((await bootstrapRecordOf(release))?.clusterId !== undefined)
      throw refusal("is missing, and a new key would lock out the members and clients that have the old one");
    const key = [await createGeneration(1)] as const;
    await createSecret(release, "key", { [keyEntry]: clusterKeyText(key) });
    return key;
  }
  const entry = secret.data?.[keyEntry];
  if (entry === undefined) throw refusal(`has no entry ${keyEntry}`);
  try {
    return parseClusterKey(Buffer.from(entry, "base64"));
  } catch (error) {
    throw refusal(`has no valid cluster key: ${errorText(error)}`);
  }
}

/** @param user empty for clients that log in with a password. */
export async function ensureCredentials(release: Release, clusterKey: ClusterKey, user: string): Promise<void> {
  const suffix = user === "" ? "login" : `user-${user}`;
  if ((await release.api.get("secrets", `${release.name}-${suffix}`)) !== undefined) return;
  const { ca, cert, key } = await clientCredentials(clusterKey, user, { generation: newest(clusterKey) });
  await createSecret(release, suffix, { "ca.pem": ca, "cert.pem": cert, "key.pem": key });
}

export interface WantedSecrets {
  readonly keySecret: string;
  readonly users: readonly string[];
}

/**
 * Creates the cluster key and the users' credentials if they are missing. A cluster without TLS gets its Secrets too,
 * so that its clients can prepare for TLS.
 */
export async function ensureSecrets(release: Release, { keySecret, users }: WantedSecrets): Promise<ClusterKey> {
  const key = await ensureKey(release, keySecret);
  for (const user of users) await ensureCredentials(release, key, user);
  return key;
}
