/** Builds deploy/Dockerfile without a registry of images. */
import { nodeOfVersion, shippedNode } from "../../scripts/gate/node-version.ts";
import { run } from "../packages/install.ts";
import { cleanEnvironment, registryEnvironment } from "../support/index.ts";
import type { Host } from "./host.ts";

/** The base image has Node 26, and the npm and a few commands of this machine. The packages come from npm's cache. */
export async function buildImage(host: Host, tag: string): Promise<void> {
  const npm = async (...args: string[]): Promise<string> => (await run(host.dir, "npm", ...args)).trim();
  const node = nodeOfVersion(shippedNode, cleanEnvironment(registryEnvironment()));
  const cache = await npm("config", "get", "cache");
  const registry = await npm("config", "get", "registry");
  await host.run(`
    mkdir "$HOME/base"; cd "$HOME/base"
    mkdir -p usr/bin usr/lib etc root; mkdir -m 1777 tmp; ln -s usr/bin bin
    echo root:x:0:0::/root:/bin/sh > etc/passwd
    cp '${node}' $(which sh env install) usr/bin
    cp --parents $(ldd usr/bin/* | grep -o '[[:space:]]/[^ ]*' | sort -u) .
    cp -r "$(dirname "$(realpath "$(which npm)")")/.." usr/lib/npm; ln -s ../lib/npm/bin/npm-cli.js usr/bin/npm
    printf 'offline=true\\nregistry=%s\\n' '${registry}' > root/.npmrc
    tar c . | podman import --change 'ENV PATH=/usr/bin' - localhost/base`);
  await host.run(
    `podman build --pull-never --network=none --layers=false --volume='${cache}:/root/.npm:O' ` +
      `--build-arg BASE=localhost/base --ignorefile deploy/Dockerfile.dockerignore -f deploy/Dockerfile -t ${tag} .`,
  );
}
