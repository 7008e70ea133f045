/**
 * The versions that command line tools print. They are defined here and not imported from the server, so that
 * `--version` loads nothing else. A test compares them with the server's.
 */
export const etcdVersion = "3.6.14";
export const etcdVersionLine = "3.6";
export const quorateVersion = "0.3.0";

/** Returns the text of `quorate --version`: etcd's lines first, because tools parse them, then Quorate's. */
export function serverVersionText(nodeVersion: string, platform: string, arch: string): string {
  return [
    `etcd Version: ${etcdVersion}`,
    "Git SHA: Not provided",
    `Go Version: none (Node ${nodeVersion})`,
    `Go OS/Arch: ${platform}/${arch === "x64" ? "amd64" : arch}`,
    `Quorate Version: ${quorateVersion}`,
    "",
  ].join("\n");
}
