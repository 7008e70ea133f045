/** The member cannot start with these flags or files. `message` is one line that names the flag, file or member. */
export class BootError extends Error {
  override readonly name = "BootError";
}
