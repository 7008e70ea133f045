/** Recognizes backups that were packed or converted on their way. A database begins with eight zero bytes. */
import type { Disk } from "@quorate/base";

/** Patterns for the first bytes as Latin-1, what the file is, and how to get the backup. */
const forms: readonly (readonly [start: string | RegExp, form: string, remedy: string])[] = [
  ["\x1f\x8b", "compressed with gzip", "Unpack it with gunzip"],
  ["\x28\xb5\x2f\xfd", "compressed with zstd", "Unpack it with unzstd"],
  ["\xfd7zXZ", "compressed with xz", "Unpack it with unxz"],
  ["BZh", "compressed with bzip2", "Unpack it with bunzip2"],
  ["\x04\x22\x4d\x18", "compressed with lz4", "Unpack it with unlz4"],
  ["PK\x03\x04", "a zip archive", "Unpack it with unzip"],
  ["7z\xbc\xaf", "a 7-Zip archive", "Unpack it with 7z"],
  [/^[^\0].{256}ustar/s, "a tar archive", "Unpack it with tar"],
  [/^(Salted__|age-encryption\.org|-----BEGIN (PGP|AGE) )/, "encrypted", "Decrypt it"],
  ["AAAAAAAAAA", "encoded with base64", "Decode it with 'base64 -d'"],
  ["\xff\xfe", "text in UTF-16, as '>' in Windows PowerShell writes it", "Copy the backup again as a binary file"],
];

/** Says what a file is instead of a database. Undefined if it has no known other form. */
export function packedForm(disk: Disk, path: string): { readonly form: string; readonly remedy: string } | undefined {
  using file = disk.open(path, "read");
  const bytes = Buffer.alloc(512);
  const head = bytes.toString("latin1", 0, file.readAt(bytes, 0));
  if (head === "") return { form: "empty", remedy: "Save or copy the backup again" };
  const found = forms.find(([start]) => (typeof start === "string" ? head.startsWith(start) : start.test(head)));
  return found === undefined ? undefined : { form: found[1], remedy: found[2] };
}
