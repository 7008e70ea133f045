/**
 * Finds the changes of users and roles that would succeed without their effect. The log must mean the same to members of
 * etcd, so the receiving member refuses or corrects such a request before it proposes it.
 */
import { KvError, type Permission, PermissionType } from "@quorate/api";
import { equalBytes } from "@quorate/base";
import { type AuthStore, rootName } from "@quorate/state";

const bcryptText = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;
const permissionTypes: readonly number[] = Object.values(PermissionType);

const invalid = (explanation: string): KvError => new KvError("invalidAuthMgmt", { explanation });

export interface PasswordFields {
  readonly password: string;
  /** A bcrypt text in base64. */
  readonly hashedPassword: string;
}

/**
 * Returns why a user cannot get this password, or undefined.
 *
 * @param hasNoPassword the user is, or will be, one with only a client certificate.
 * @param clusterMinor 4 for a cluster of version 3.4.
 */
export function passwordRefusal(
  { password, hashedPassword }: PasswordFields,
  hasNoPassword: boolean,
  clusterMinor: number,
): KvError | undefined {
  if (hasNoPassword && (password !== "" || hashedPassword !== "")) {
    const explanation =
      "A user that is added with --no-password cannot have a password. Delete it if it exists, and add it without that option.";
    return new KvError("noPasswordUser", { explanation });
  }
  if (hashedPassword === "") return undefined;
  if (password !== "") return invalid("The request has both password and hashedPassword. Send only one of them.");
  if (clusterMinor < 5) return invalid("A cluster of version 3.4 ignores hashedPassword. Send the password itself.");
  const hash = Buffer.from(hashedPassword, "base64");
  const isValid = hash.toString("base64") === hashedPassword && bcryptText.test(hash.toString("latin1"));
  return isValid ? undefined : invalid("No password matches this hashedPassword. Send a bcrypt hash in base64.");
}

/** Returns why a role cannot get exactly this access to some keys. @param type undefined for a revocation. */
export function permissionRefusal(role: string, type: number | undefined): KvError | undefined {
  if (type !== undefined && !permissionTypes.includes(type))
    return invalid(`A permission has no type ${type}. Use READ, WRITE or READWRITE.`);
  if (role !== rootName || type === PermissionType.READWRITE) return undefined;
  return invalid("The role root can always read and write all keys. To limit a user, give it another role instead.");
}

/** Returns the types of a role's permissions for exactly this range. */
export const typesFor = ({ roles }: AuthStore, role: string, { key, rangeEnd }: Permission): number[] =>
  (roles.get(role)?.permissions ?? [])
    .filter((one) => equalBytes(one.key, key) && equalBytes(one.rangeEnd, rangeEnd))
    .map(({ type }) => type);

/** Tells whether permissions of these types allow more than one of `type`. */
export const allowMoreThan = (types: readonly number[], type: number): boolean =>
  type !== PermissionType.READWRITE && types.some((other) => other !== type);
