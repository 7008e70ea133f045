/** Gets other versions of Node. npm has the self-contained builds of nodejs.org, as the image does. */
import { execSync } from "node:child_process";

/** The major version in `deploy/Dockerfile`. */
export const shippedNode: number = 24;

/** Returns the path of this version. npm downloads it once into its cache. @throws RangeError if that fails. */
export function nodeOfVersion(major: number, env: NodeJS.ProcessEnv = process.env): string {
  if (process.versions.node.startsWith(`${major}.`)) return process.execPath;
  // Only the package of one system has the LICENSE file that `npm run dist` needs.
  const name = process.platform === "linux" ? `node-linux-${process.arch}` : "node";
  const line = `npm exec --yes --prefer-offline --loglevel=error --package=${name}@${major} -- node -p process.execPath`;
  try {
    return execSync(line, { env, encoding: "utf8", timeout: 240_000 }).trim();
  } catch (cause) {
    throw new RangeError(`npm could not download Node ${major}; check the connection to the package registry`, {
      cause,
    });
  }
}
