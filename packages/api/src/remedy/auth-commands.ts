/** The arguments of `quoratectl` that limit the users of certificates. `cluster-key issue` and doctor print them. */

/** Lets a user read and write only the keys that begin with its name and a slash. */
export const limitUserCommands = (user: string): string[][] => [
  ["user", "add", user, "--no-password"],
  ["role", "add", user],
  ["role", "grant-permission", user, "readwrite", `${user}/`, "--prefix"],
  ["user", "grant-role", user, user],
];

/** Turns authentication on. */
export const enableAuthCommands: readonly string[][] = [
  ["user", "add", "root", "--no-password"],
  ["auth", "enable"],
];
