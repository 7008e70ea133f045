/** Helpers and inner parts, for tests of other packages. */
export { config, load } from "./flags.ts";
