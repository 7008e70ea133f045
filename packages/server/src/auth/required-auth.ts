/** The scripts of Bitnami's image turn authentication on for some variables. A member must not serve strangers despite them. */
import { BootError } from "@quorate/datadir";

/** Returns the variable by which the operator asks for authentication, or undefined. */
export function authVariableIn(variables: Readonly<Record<string, string | undefined>>): string | undefined {
  const password = ["ETCD_ROOT_PASSWORD", "ETCD_ROOT_PASSWORD_FILE"].find((name) => (variables[name] ?? "") !== "");
  const name = "ALLOW_NONE_AUTHENTICATION";
  return password ?? (/^\W*(no|false|0)\W*$/i.test(variables[name] ?? "") ? name : undefined);
}

/** @throws BootError if there is such a variable, and the member's own data does not have authentication on. */
export function checkRequiredAuth(variable: string | undefined, isEnabled: boolean): void {
  if (variable === undefined || isEnabled) return;
  throw new BootError(
    `${variable} asks for authentication, but this member's data does not have it on, and the variable enables nothing. ` +
      "Remove the variable. If the cluster has no users yet, run `quoratectl user add root` and `quoratectl auth enable`",
  );
}
