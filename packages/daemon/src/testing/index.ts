/** Helpers and inner parts, for tests of other packages. */
export { noteDirectory } from "../start/directory-notes.ts";
