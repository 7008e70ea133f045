/** Parts of this package, for tests of other packages. */
export { addressText, parseAddress, withoutScheme } from "../addresses/address.ts";
export type { ProxyContext } from "../context.ts";
export { Leasing } from "../leasing/leasing.ts";
export { convertInParts } from "../message-parts.ts";
export { ProxyMetrics } from "../metrics.ts";
export { Namespace } from "../namespace.ts";
