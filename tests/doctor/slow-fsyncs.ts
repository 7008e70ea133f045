/** Makes the disk of a running member slow, with strace. */
import { scopeOfTest } from "../library/support.ts";
import { type Program, runProgram, type ServerMember } from "../support/index.ts";

const firstWal = "wal/0000000000000000-0000000000000000.wal";

/**
 * Delays each fsync of one file, until the returned program is killed.
 *
 * @param file by default the WAL, because etcd tells no status while it fsyncs its database.
 */
export const delaySyncs = (member: ServerMember, ms: number, file = firstWal) =>
  delayCalls(member, "fdatasync", ms, file);

/** The same for each read of the database. */
export const delayReads = (member: ServerMember, ms: number) => delayCalls(member, "pread64", ms, "snap/db");

/** The same for each write to the database. */
export const delayWrites = (member: ServerMember, ms: number) => delayCalls(member, "pwrite64", ms, "snap/db");

/** Lets each fsync of the WAL fail. */
export const failSyncs = (member: ServerMember) => inject(member, "fdatasync", "error=EIO", firstWal);

const delayCalls = (member: ServerMember, call: string, ms: number, file: string) =>
  inject(member, call, `delay_exit=${ms * 1000}`, file);

async function inject(
  { process: { pid }, dataDir }: ServerMember,
  call: string,
  fault: string,
  file: string,
): Promise<Program> {
  const calls = ["-e", `trace=${call}`, "-e", `inject=${call}:${fault}`];
  const args = ["-P", `${dataDir}/member/${file}`, "-f", "-o", "/dev/null", ...calls, "-p", String(pid)];
  const strace = scopeOfTest().spawn({ name: "strace", command: "strace", args });
  await strace.waitForOutput(/attached/);
  return strace;
}

/** Most systems let only root attach to a process that is not its child. */
const mayAttach = process.getuid?.() === 0;
export const canTrace: boolean = await runProgram("strace", ["-o", "/dev/null", "true"]).then(
  ({ code }) => code === 0 && mayAttach,
  () => false,
);
