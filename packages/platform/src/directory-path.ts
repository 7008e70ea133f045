/** Removes the separators that a shell's completion appends, so that `PATH.tmp` is next to the directory. A root keeps its own. */
export function withoutTrailingSeparator(path: string, platform: NodeJS.Platform = process.platform): string {
  return path.replace(platform === "win32" ? /(?<=[^:])[\\/]+$/ : /(?<=.)\/+$/, "");
}
