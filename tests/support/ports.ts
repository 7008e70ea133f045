import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

// Below the ports that the kernel uses for outgoing connections, so that a free port stays free.
const portMin = 12_000;
const portMax = 31_999;

const claimDir = join(tmpdir(), `quorate-test-ports-${process.getuid?.() ?? ""}`);
const claimed = new Set<number>();

process.on("exit", () => {
  for (const port of claimed) rmSync(join(claimDir, String(port)), { force: true });
});

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

/** Reserves a port among all test processes of this user, with a file that contains the process ID. */
function claim(port: number): boolean {
  mkdirSync(claimDir, { recursive: true });
  const file = join(claimDir, String(port));
  try {
    const fd = openSync(file, "wx");
    writeSync(fd, String(process.pid));
    closeSync(fd);
  } catch {
    let owner = Number.NaN;
    try {
      owner = Number(readFileSync(file, "utf8") || "NaN");
    } catch {
      // Another process has just released it.
    }
    if (Number.isInteger(owner) && !isAlive(owner)) rmSync(file, { force: true });
    return false; // Another process has it, or the file was stale. Then the next caller can have the port.
  }
  claimed.add(port);
  return true;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen({ port, host: "127.0.0.1", exclusive: true }, () => server.close(() => resolve(true)));
  });
}

/** Returns free ports on 127.0.0.1 that no other test process uses. They stay reserved until this process ends. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let attempt = 0; ports.length < count; attempt++) {
    if (attempt > 1000 + count) throw new Error("no free ports on 127.0.0.1");
    const port = portMin + Math.floor(Math.random() * (portMax - portMin + 1));
    if (claimed.has(port) || !claim(port)) continue;
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

/** Returns one of {@link freePorts}. */
export async function freePort(): Promise<number> {
  return (await freePorts(1))[0] as number;
}
