/** The calls of Linux's C library that Node does not offer. They block the event loop. */
import type { FunctionSignature, WrappedFunctionFromSignature } from "node:ffi";
import { constants } from "node:os";

/** Node warns on stderr when the module is loaded, and an operator could do nothing about that. */
function loadFfi(): typeof import("node:ffi") {
  // oxlint-disable-next-line typescript/unbound-method -- it is only put back
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return process.getBuiltinModule("node:ffi");
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Returns a getter that loads a value once. It gives undefined unless this is Linux, and also if `load` throws. */
function onLinux<T>(load: () => T): () => T | undefined {
  let loaded: readonly [T | undefined] | undefined;
  return () => {
    // The signatures below are those of 64 bits.
    if (process.platform !== "linux" || process.arch === "arm" || process.arch === "ia32") return undefined;
    try {
      loaded ??= [load()];
    } catch {
      // The library lacks the function, or an option of Node forbids `node:ffi`.
      loaded = [undefined];
    }
    return loaded[0];
  };
}

function find<const Signature extends FunctionSignature>(
  name: string,
  signature: Signature,
): WrappedFunctionFromSignature<Signature> {
  return loadFfi().dlopen(null).lib.getFunction(name, signature);
}

/**
 * Returns a view of this thread's `errno`. Node does not save it, and each later call into C may overwrite it. So the
 * view must exist before a call, and be read right after it.
 */
function errnoView(): Int32Array {
  const address = find("__errno_location", { arguments: [], return: "pointer" })();
  return new Int32Array(loadFfi().toArrayBuffer(address, Int32Array.BYTES_PER_ELEMENT, false));
}

/** `done`, `unavailable` if this process cannot make the call, or the name of an `errno`, such as `EAGAIN`. */
export type CallOutcome = "done" | "unavailable" | `E${string}`;

function failure(errno: number | undefined): CallOutcome {
  // `EAGAIN` comes before its other name `EWOULDBLOCK`.
  const [name = `ERRNO${errno}`] = Object.entries(constants.errno).find(([, number]) => number === errno) ?? [];
  return name as CallOutcome;
}

const fallocateCall = onLinux(() => find("fallocate", { arguments: ["i32", "i32", "i64", "i64"], return: "i32" }));

/**
 * Reserves blocks for a range of a file without writing them, and extends the file to the end of the range.
 *
 * @returns false if the system or the file system cannot do that, or the disk is full.
 */
export function fallocate(descriptor: number, position: number, bytes: number): boolean {
  return fallocateCall()?.(descriptor, 0, BigInt(position), BigInt(bytes)) === 0;
}

const trimCall = onLinux(() => find("malloc_trim", { arguments: ["u64"], return: "i32" }));

/** Returns the free pages of `malloc` to the system. Only glibc keeps them, and only it has this function. */
export function trimMalloc(): void {
  trimCall()?.(0n);
}

const lockCalls = onLinux(() => ({
  errno: errnoView(),
  flock: find("flock", { arguments: ["i32", "i32"], return: "i32" }),
}));

/** Takes an exclusive `flock`, which lasts until the descriptor is closed. Gives `EAGAIN` if another one has it. */
export function tryFlock(descriptor: number): CallOutcome {
  const calls = lockCalls();
  if (calls === undefined) return "unavailable";
  const { errno, flock } = calls;
  const [LOCK_EX, LOCK_NB] = [2, 4];
  return flock(descriptor, LOCK_EX | LOCK_NB) === 0 ? "done" : failure(errno[0]);
}

const socketCalls = onLinux(() => ({
  errno: errnoView(),
  socket: find("socket", { arguments: ["i32", "i32", "i32"], return: "i32" }),
  sendto: find("sendto", { arguments: ["i32", "pointer", "u64", "i32", "pointer", "u32"], return: "i64" }),
  close: find("close", { arguments: ["i32"], return: "i32" }),
}));

/**
 * Sends one datagram to a unix socket. Gives `EAGAIN` if the queue of that socket is full.
 *
 * @param path is in the abstract namespace if it starts with `@`.
 */
export function trySendDatagram(path: string, text: string): CallOutcome {
  const calls = socketCalls();
  if (calls === undefined) return "unavailable";
  const { errno, socket, sendto, close } = calls;
  const [AF_UNIX, SOCK_DGRAM, SOCK_CLOEXEC, MSG_DONTWAIT] = [1, 2, 0x8_0000, 0x40];
  const address = Buffer.concat([
    new Uint8Array(Uint16Array.of(AF_UNIX).buffer),
    Buffer.from(path.replace(/^@/, "\0")),
  ]);
  const bytes = Buffer.from(text);
  const descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return failure(errno[0]);
  try {
    const sent = sendto(descriptor, bytes, BigInt(bytes.length), MSG_DONTWAIT, address, address.length);
    return sent < 0n ? failure(errno[0]) : "done";
  } finally {
    close(descriptor);
  }
}
