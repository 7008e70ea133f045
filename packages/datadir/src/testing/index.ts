/** Helpers and inner parts, for tests of other packages. */
export { openState, restore, tablesOf } from "../files/database.ts";
export { openOffline } from "../files/offline.ts";
export { replayMembership } from "../files/older-members.ts";
