/**
 * The libraries that a machine must have for a release, and the check that its programs need no others.
 *
 * Suppose that a new Node needs one more library. apt would install the package without an error, and the member would
 * fail at its next restart. So a release fails unless each library that its programs name is declared here.
 */

export const oldestGlibc: string = "2.28";

/** The files that the dynamic linker looks for, by their Debian packages. docs/install.md names them for the archive. */
export const declaredLibraries: Readonly<Record<string, readonly string[]>> = {
  libatomic1: ["libatomic.so.1"],
  libc6: ["libc.so.6", "libdl.so.2", "libm.so.6", "libpthread.so.0", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"],
  "libgcc-s1": ["libgcc_s.so.1"],
  "libstdc++6": ["libstdc++.so.6"],
};

/** The names in `Depends`. The scripts of the package need `useradd`, from `passwd`. */
export const declaredPackages: readonly string[] = [...Object.keys(declaredLibraries), "passwd"];

export const dependsField: string = declaredPackages
  .map((name) => (name === "libc6" ? `${name} (>= ${oldestGlibc})` : name))
  .join(", ");

/** With these options, `readelf` prints what `undeclaredNeeds` reads. It reads programs of each processor. */
export const readelfOptions: readonly string[] = ["--wide", "--dynamic", "--version-info"];

/**
 * Returns the libraries and the versions of glibc that a program needs, and that are not declared.
 *
 * @param listing the output of `readelf`.
 * @throws RangeError if it names no library, which would make the check pass for any program.
 */
export function undeclaredNeeds(listing: string): string[] {
  const found = (pattern: RegExp): string[] => [...new Set(listing.matchAll(pattern).map(([, name = ""]) => name))];
  const libraries = found(/\(NEEDED\).*\[(.+)\]/g);
  if (libraries.length === 0) throw new RangeError("readelf lists no library");
  const declared = Object.values(declaredLibraries).flat();
  const newer = found(/ GLIBC_([\d.]+) /g).filter((one) => one.localeCompare(oldestGlibc, "en", { numeric: true }) > 0);
  return [...libraries.filter((name) => !declared.includes(name)), ...newer.map((version) => `glibc ${version}`)];
}
