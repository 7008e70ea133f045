import type { KvError } from "./errors.ts";

const statusNames: Readonly<Record<number, string>> = {
  3: "InvalidArgument",
  7: "PermissionDenied",
  16: "Unauthenticated",
};

/** Returns the `cancel_reason` of a watch that its user may not create. Clients recognize an old token by this text. */
export const watchDenialText = ({ status, message }: KvError): string =>
  `rpc error: code = ${statusNames[status]} desc = ${message}`;
