// For `node --import`: gives a process on Linux the rules that Windows has for files.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { resolve } from "node:path";

const { renameSync, fsync } = fs;
const refusal = (what) => Object.assign(new Error(`EPERM: operation not permitted, ${what}`), { code: "EPERM" });

function openPaths() {
  return fs.readdirSync("/proc/self/fd").flatMap((name) => {
    try {
      return [fs.readlinkSync(`/proc/self/fd/${name}`)];
    } catch {
      return []; // It was closed meanwhile.
    }
  });
}

// An open file can be renamed, but not replaced. A directory with an open file cannot be renamed.
fs.renameSync = (from, to) => {
  const isInUse = openPaths().some((path) => path === resolve(to) || path.startsWith(`${resolve(from)}/`));
  if (isInUse) throw refusal("rename");
  renameSync(from, to);
};
fs.fsync = (descriptor, done) =>
  fs.fstatSync(descriptor).isDirectory() ? done(refusal("fsync")) : fsync(descriptor, done);
syncBuiltinESMExports();
Object.defineProperty(process, "platform", { value: "win32" });
process.env.PATH = "/nothing";
