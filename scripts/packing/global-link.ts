/**
 * Repairs `npm install --global git+URL`. npm prepares its temporary clone with the option `--global` too, and so installs
 * a link to the clone. It then unpacks the package through this link, deletes the clone, and reports success.
 */
import { existsSync, mkdirSync, realpathSync, unlinkSync } from "node:fs";
import { basename, join } from "node:path";

/** Replaces a global link to npm's temporary clone at `root` by an empty folder. Does nothing in other situations. */
export function removeGlobalLink(root: string, variables: NodeJS.ProcessEnv): void {
  const { npm_config_global_prefix: prefix, _PACOTE_NO_PREPARE_: isStillPreparing } = variables;
  if (prefix === undefined || isStillPreparing !== undefined || !basename(root).startsWith("git-clone")) return;
  const installed = join(prefix, process.platform === "win32" ? "" : "lib", "node_modules/quorate");
  if (!existsSync(installed) || realpathSync(installed) !== realpathSync(root)) return;
  unlinkSync(installed);
  mkdirSync(installed);
}
