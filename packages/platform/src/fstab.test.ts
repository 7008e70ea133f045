import { expect, test } from "vitest";
import { findUnmounted } from "./fstab.ts";

const root = "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n";
const mount = (point, device = "8:2", folder = "/") => `30 20 ${device} ${folder} ${point} rw - ext4 /dev/x rw\n`;
const follow = (path) => path.replace(/^\/link/, "/srv/data").replace(/(?<=.)\/$/, "");
const data = "UUID=1 /srv/data ext4 nofail,password=secret 0 2";

const find = (directory, fstab, mounts = "") => findUnmounted(directory, { fstab, mountinfo: root + mounts }, follow);

test.skipIf(process.platform === "win32")("an unmounted volume is named by its line, without its options", () => {
  expect(find("/srv/data/m1", `# disks\r\nUUID=0 / ext4 defaults\r\n\r\n\t${data}\r\n`)).toEqual({
    lineNumber: 4,
    entry: "UUID=1 /srv/data ext4",
    mountPoint: "/srv/data",
  });
});

test.skipIf(process.platform === "win32").each([
  ["the mount point itself", "/srv/data", data, "", true],
  ["a link into the volume", "/link/m1", data, "", true],
  ["a mount point that is a link", "/srv/data/m1", "UUID=1 /link ext4", "", true],
  ["a mount point with a slash at its end", "/srv/data/m1", "UUID=1 /srv/data/ ext4", "", true],
  ["a mount point with a space", "/srv/my data/m1", "UUID=1 /srv/my\\040data ext4", "", true],
  ["a volume below a mounted one", "/srv/data/m1", data, mount("/srv"), true],
  ["a folder that systemd has bound to itself", "/srv/data/m1", data, mount("/srv/data", "8:1", "/srv/data"), true],
  ["a mounted volume", "/srv/data/m1", data, mount("/srv/data"), false],
  ["a mounted volume with a space", "/a b/m1", "UUID=1 /a\\040b ext4", mount("/a\\040b"), false],
  [
    "a mounted folder of the same disk",
    "/srv/data/m1",
    "/x /srv/data none bind",
    mount("/srv/data", "8:1", "/x"),
    false,
  ],
  ["a mounted subvolume", "/srv/data/m1", "UUID=0 /srv/data btrfs", mount("/srv/data", "8:1", "/srv/data"), false],
  ["another volume further down", "/srv/data/m1", data, mount("/srv/data/m1"), false],
  ["a folder with a similar name", "/srv/data2/m1", data, "", false],
  ["a volume below the directory", "/srv", data, "", false],
  ["a line that is a comment", "/srv/data/m1", `#${data}\n# ${data}`, "", false],
  ["swap, and a line without fields", "/srv/data/m1", "/swap none swap\n/swap /srv swap\nbroken", "", false],
])("the wait for a volume, with %s", (_, directory, fstab, mounts, waits) => {
  expect(find(directory, fstab, mounts) !== undefined).toBe(waits);
});
