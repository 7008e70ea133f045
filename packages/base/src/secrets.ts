/** Keeps passwords and tokens out of logs. Names are those of flags, or of their environment variables. */
const secretName = /(?:password|jwt.token)$/i;
const userName = /user$/i;

/** Returns the value of a setting as it may be shown. A user can be `name:password`. */
export function hideSecret(name: string, value: string): string {
  if (secretName.test(name)) return value === "" ? "" : "***";
  return userName.test(name) ? value.replace(/:.*/s, ":***") : value;
}

/** Returns a command line as it may be shown. */
export function hideSecrets(args: readonly string[]): string[] {
  return args.map((arg, at) => {
    const before = args[at - 1] ?? "";
    const shown = /^-[^=]+$/.test(before) ? hideSecret(before, arg) : arg;
    return shown.replace(
      /^(-[^=]+)=(.*)$/s,
      (_all, name: string, value: string) => `${name}=${hideSecret(name, value)}`,
    );
  });
}
