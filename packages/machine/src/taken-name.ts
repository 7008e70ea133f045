/**
 * Keeps a restart from giving two members one name.
 *
 * Suppose that the settings of m1 are copied from m2, with its name. m1 would publish that name, and `--can-stop m2` or
 * `--replace m2` could then mean either member. So m1 refuses to start. Members that already share a name keep starting,
 * because etcd allows that. So does a new member, which may have the name of the one that it replaces.
 */
import { shellWord } from "@quorate/api";
import { BootError } from "@quorate/datadir";

/**
 * @param name from the settings.
 * @param storedName the name that this member has published, or empty.
 * @throws BootError if the member would change its name to one of `otherNames`.
 */
export function checkNameIsFree(name: string, storedName: string, otherNames: readonly string[]): void {
  if (storedName === "" || storedName === name || !otherNames.includes(name)) return;
  throw new BootError(
    `--name ${shellWord(name)} is the name of another member; start with --name ${shellWord(storedName)}, which this ` +
      "member has had so far. You can then rename it to a name that is free",
  );
}
