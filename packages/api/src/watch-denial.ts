import { statusNames } from "@quorate/base";
import type { KvError } from "./errors.ts";

/** Returns the `cancel_reason` of a watch that its user may not create. Clients recognize an old token by this text. */
export const watchDenialText = ({ status, message }: KvError): string =>
  `rpc error: code = ${statusNames[status]} desc = ${message}`;
