/** Writes a cluster key and issued credentials. Running programs read these files, so each one changes in one step. */
import { join } from "node:path";
import { writeNewFile, makeDurableFolder, replaceFile } from "../small-files.ts";
import type { PemCredentials } from "./credentials.ts";
import { type ClusterKey, clusterKeyText, isReadableByAll } from "./key-file.ts";

/** @throws the system's error, with the code EEXIST if the file exists. */
export async function saveNewKey(path: string, key: ClusterKey): Promise<void> {
  await writeNewFile(path, clusterKeyText(key), 0o600);
}

export async function saveKey(path: string, key: ClusterKey): Promise<void> {
  await replaceFile(path, clusterKeyText(key), 0o600);
}

export type CredentialPaths = Readonly<Record<keyof PemCredentials, string>>;

/** @param prefix of the three names. */
export const credentialPaths = (folder: string, prefix = ""): CredentialPaths => ({
  ca: join(folder, `${prefix}ca.pem`),
  cert: join(folder, `${prefix}cert.pem`),
  key: join(folder, `${prefix}key.pem`),
});

export async function saveCredentials(folder: string, { ca, cert, key }: PemCredentials, prefix = ""): Promise<void> {
  const paths = credentialPaths(folder, prefix);
  await makeDurableFolder(folder);
  await replaceFile(paths.ca, ca, 0o644);
  await replaceFile(paths.key, key, 0o600, { keepsMode: !isReadableByAll(paths.key) });
  await replaceFile(paths.cert, cert, 0o644);
}
