/**
 * Turns an archive into a Debian package. `deploy/debian` has its scripts.
 *
 * A process loads some bundles long after its start, and an upgrade restarts nothing. So the commands do not run from
 * the files that dpkg replaces, but from hard links to them, which stay while a process uses them:
 *
 *   /usr/lib/quorate/package       Node and the bundles, owned by dpkg
 *   /usr/lib/quorate/builds/BUILD  the links, which postinst creates and postrm deletes
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { dependsField, readelfOptions, undeclaredNeeds } from "./libraries.ts";
import { commands, launcherOf } from "./server-files.ts";
import { fail, manifestOf, newStage, outputOf, sha256Of } from "./support.ts";

/** The texts of files, by their paths in the package. */
type Files = readonly (readonly [path: string, text: string])[];

function write(tree: string, files: Files): void {
  for (const [path, text] of files) {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    writeFileSync(join(tree, path), text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  }
}

/** The Node of the archive may be for another processor, so this one runs the commands. */
function completions(root: string): Files {
  return ["quoratectl", "quorateutl"].flatMap((command): Files => {
    const scriptFor = (shell: string): string =>
      outputOf(root, process.execPath, `packages/cli/bin/${command}.mjs`, "completion", shell);
    return [
      [`usr/share/bash-completion/completions/${command}`, scriptFor("bash")],
      [`usr/share/zsh/vendor-completions/_${command}`, scriptFor("zsh")],
      [`usr/share/fish/vendor_completions.d/${command}.fish`, scriptFor("fish")],
    ];
  });
}

const packagedUnit = (unit: string): string =>
  unit
    .replace("Copy this file to /etc/systemd/system.", "Change this unit with `systemctl edit`.")
    .replaceAll("/usr/local/bin/", "/usr/bin/");

/** @param unpacked the folder with the content of the archive. */
function derivedFiles(unpacked: string, build: string): Files {
  const read = (path: string): string => readFileSync(join(unpacked, path), "utf8");
  const chooseLib = `build=$lib/quorate/builds/${build}\nif [ -d "$build" ]; then lib=$build; else lib=$lib/quorate/package; fi\n`;
  const licences = ["NOTICE", "LICENSE", "licenses/THIRD-PARTY-LICENSES.txt", "licenses/NODE-LICENSE"];
  return [
    ...commands.map((name) => [`usr/bin/${name}`, launcherOf(name, chooseLib)] as const),
    ...["quorate.service", "quorate-backup.service"].map(
      (name) => [`usr/lib/systemd/system/${name}`, packagedUnit(read(`deploy/${name}`))] as const,
    ),
    // Small systems leave out /usr/share/doc, so the scripts must not need it.
    ...["member.env", "backup.env", "needrestart.conf"].map(
      (name) => [`usr/share/quorate/${name}`, read(`deploy/${name}`)] as const,
    ),
    ...["postinst", "prerm", "postrm"].map(
      (name) => [`DEBIAN/${name}`, read(`deploy/debian/${name}`).replaceAll("@BUILD@", build)] as const,
    ),
    ["usr/share/doc/quorate/copyright", licences.map(read).join("\n")],
  ];
}

/** Ends this process if a program in `folder` needs a library that the package does not declare. */
function checkLibraries(folder: string, architecture: string): void {
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (!entry.isFile() || readFileSync(path).toString("latin1", 0, 4) !== "\x7fELF") continue;
    const needs = undeclaredNeeds(outputOf(folder, "readelf", ...readelfOptions, path));
    if (needs.length === 0) continue;
    fail(
      `${entry.name} for ${architecture} needs ${needs.join(", ")}, which the release does not declare. ` +
        "Add that to scripts/packing/libraries.ts, to docs/install.md and to the changelog.",
    );
  }
}

function controlOf(root: string, tree: string, architecture: string): string {
  const { version, description } = manifestOf(root);
  return `Package: quorate
Version: ${version}
Architecture: ${architecture}
Maintainer: The Quorate maintainers
Installed-Size: ${Number.parseInt(outputOf(tree, "du", "-sk", "usr"), 10)}
Depends: ${dependsField}
Section: database
Priority: optional
Description: ${description}
 It has the commands quorate, quoratectl and quorateutl with their own Node,
 and the systemd units of a member and of the backup agent.
`;
}

/** Writes the package next to `archive`, which is an absolute path. Returns the path of the package. */
export function writeDebianPackage(root: string, archive: string, architecture: string): string {
  const { version } = manifestOf(root);
  const tree = newStage();
  const manual = join(tree, "usr/share/doc/quorate");
  for (const folder of [manual, join(tree, "usr/lib/quorate")]) mkdirSync(folder, { recursive: true });
  outputOf(manual, "tar", "-xzf", archive, "--strip-components=1");
  checkLibraries(manual, architecture);
  // Two builds can have the same version.
  write(tree, [...derivedFiles(manual, `${version}-${sha256Of(archive).slice(0, 12)}`), ...completions(root)]);
  // Debian's tools look for this name. The manual links to the other one.
  writeFileSync(join(manual, "changelog.gz"), gzipSync(readFileSync(join(manual, "CHANGELOG.md")), { level: 9 }));
  renameSync(join(manual, "lib"), join(tree, "usr/lib/quorate/package"));
  for (const folder of ["bin", "licenses", "deploy/debian"]) rmSync(join(manual, folder), { recursive: true });
  write(tree, [["DEBIAN/control", controlOf(root, tree, architecture)]]);
  outputOf(tree, "chmod", "-R", "go=rX", ".");
  const path = join(dirname(archive), `quorate_${version}_${architecture}.deb`);
  // Ubuntu's default is zstd, which Debian 11 cannot read.
  outputOf(tree, "dpkg-deb", "--root-owner-group", "-Zxz", "-z1", "--build", tree, path);
  return path;
}
