/** Reads the variables of `quoratectl`, so that a program reaches the same cluster as the same user. */
import { cleanSetting } from "@quorate/base";
import type { User } from "../login.ts";
import type { TlsOptions } from "../transport.ts";
import { InputError } from "./errors.ts";
import { credentialsIn, tlsInFiles } from "./tls-settings.ts";

const exactVariable = (name: string): string => process.env[`ETCDCTL_${name}`] ?? "";
const setting = (name: string): string => cleanSetting(exactVariable(name));

export const endpointsInVariables = (): string => setting("ENDPOINTS") || "127.0.0.1:2379";

/** @throws InputError */
export function tlsInVariables(): TlsOptions | undefined {
  const paths = { ca: setting("CACERT"), cert: setting("CERT"), key: setting("KEY") };
  const hasFiles = Object.values(paths).some((path) => path !== "");
  const folder = setting("CREDENTIALS");
  const files = "ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY";
  if (folder !== "" && hasFiles) throw new InputError(`ETCDCTL_CREDENTIALS replaces ${files}; unset it or them`);
  if (folder !== "") return credentialsIn(folder, "ETCDCTL_CREDENTIALS");
  if (hasFiles) return tlsInFiles(paths, `${files} must name PEM files`);
  if (setting("CLUSTER_KEY") === "") return undefined;
  throw new InputError(
    "a program cannot use ETCDCTL_CLUSTER_KEY; set ETCDCTL_CREDENTIALS to a folder from `quorateutl cluster-key issue`",
  );
}

/** With a password of its own, all of the variable for the user is the name. @throws InputError */
export function userInVariables(): User | undefined {
  const user = exactVariable("USER");
  const password = exactVariable("PASSWORD");
  if (cleanSetting(user) === "") return undefined;
  if (password !== "") return { name: user, password };
  const [, name, rest] = /^([^:]+):(.+)$/s.exec(user) ?? [];
  if (name !== undefined && rest !== undefined) return { name, password: rest };
  throw new InputError("ETCDCTL_USER has no password; write name:password, or set ETCDCTL_PASSWORD");
}
