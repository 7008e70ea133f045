import { isIP } from "node:net";

/** Tells whether a host of a URL is an address or `localhost`. DNS rebinding cannot lead such a host to another server. */
export const isFixedHost = (name: string): boolean =>
  name === "localhost" || isIP(name.replace(/^\[(.*)\]$/, "$1")) !== 0;
