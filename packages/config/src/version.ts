// This file imports only the release, so that `--version` of the commands loads nothing else.
import { quorateVersion } from "@quorate/base/release";

export { quorateVersion };

/** The version of etcd that this program reports by default to clients, peers and scripts, and writes to disk. */
export const etcdVersion = "3.6.14";

/** Major and minor version. It determines features and file formats. */
export const etcdVersionLine = "3.6";

/** The version that a member reports for each value of `--etcd-version`. */
export const etcdVersionsByLine: Readonly<Record<string, string>> = { [etcdVersionLine]: etcdVersion, "3.7": "3.7.3" };

/** The build replaces this name by a text. */
declare const SOURCE_COMMIT: string | undefined;

/** The commit from which this program was built, or etcd's words for an unknown one. */
export const quorateCommit: string = (typeof SOURCE_COMMIT === "string" && SOURCE_COMMIT) || "Not provided";

/** Returns the text of `version` for quoratectl or quorateutl. */
export const toolVersionText = (tool: "etcdctl" | "etcdutl"): string =>
  `${tool} version: ${etcdVersion}\nAPI version: ${etcdVersionLine}\nQuorate version: ${quorateVersion}\nGit SHA: ${quorateCommit}\n`;

/** Returns the text of `--version`: etcd's lines first, because tools parse them, then Quorate's. */
export function versionText(runtime: {
  readonly nodeVersion: string;
  readonly platform: string;
  readonly arch: string;
}): string {
  const arch = runtime.arch === "x64" ? "amd64" : runtime.arch;
  return [
    `etcd Version: ${etcdVersion}`,
    `Git SHA: ${quorateCommit}`,
    `Go Version: none (Node ${runtime.nodeVersion})`,
    `Go OS/Arch: ${runtime.platform}/${arch}`,
    `Quorate Version: ${quorateVersion}`,
    "",
  ].join("\n");
}
